//! Drafts for the ways in which recorders write one history.

use super::*;

fn drafted(history: &str) -> String {
    draft(file(history).path(), &Settings::default()).unwrap()
}

/// Writes operations that follow one another, from their fields with `'` for quotes.
fn lines(operations: &str) -> String {
    let line = |(fields, at)| format!("{{'t0':1{at}0,'t1':1{at}5,{fields}}}\n");
    String::from_iter(operations.lines().zip(10..).map(line)).replace('\'', "\"")
}

#[test]
fn unedited_draft_gives_the_right_verdicts() {
    // LAST is `y` in the valid history, and `z` in the invalid one.
    for operations in [
        "'op':'put','value':'y','result':'ok'
         'op':'put','value':'z','result':'fail'
         'op':'get','value':'LAST','result':'ok'",
        "'op':'put','value':'y'
         'op':'put','value':'x','unknown':true
         'op':'get','output':'LAST'",
        "'op':'put','value':'x','output':{}
         'op':'cas','expected':'x','value':'y','output':{'swapped':true}
         'op':'cas','expected':'x','value':'z','output':{}
         'op':'get','output':{'value':'LAST','found':true}",
        "'op':'a1','command':{'name':'GET','args':['k']},'reply':''
         'op':'a2','command':{'name':'SET','args':['k','y']},'reply':'OK'
         'op':'a3','command':{'name':'SET','args':['l','z']},'reply':'OK'
         'op':'a4','command':{'name':'GET','args':['k']},'reply':'LAST'",
        "'do':{'Put':{'key':1,'data':'y'}},'status':200
         'do':{'Put':{'key':2,'data':'z'}},'status':200
         'do':{'Get':{'key':3}},'status':404
         'do':{'Get':{'key':1}},'saw':'LAST','status':200",
    ] {
        for (last, expected) in [("y", Valid), ("z", Invalid)] {
            let history = lines(&operations.replace("LAST", last));
            let map = drafted(&history);
            assert_eq!(verdict(&history, &map), Ok(expected), "{map}");
        }
    }
}

#[test]
fn draft_reads_wrapped_records_events_and_tables_without_a_header() {
    let wrapped = json!({"ops": [
        {"in": {"op": "put", "value": 1}, "Start (ms)": 1, "end": 2, "status": 200},
        {"in": {"op": "get"}, "out": {"value": 2}, "a: #\n": false, "Start (ms)": 3, "end": 4, "status": 200},
    ]});
    let events = "id,kind,op,value\n1,call,put,5\n1,return,,\n2,call,get,\n2,return,,6\n";
    for history in [&wrapped.to_string(), events, "get,x,50,60\nput,x,10,20\nput,y,30,40\n"] {
        let map = drafted(history);
        assert_eq!(verdict(history, &map), Ok(Invalid), "{map}");
    }
}

#[test]
fn output_of_one_operation_is_no_status_of_another() {
    let history = "op,value,output,start,end\nwrite,1,,1,2\nread,,1,3,4\ndelete,,true,5,6\n\
                   write,2,,7,8\nread,,LAST,9,10\n";
    let map = drafted(&history.replace("LAST", "2"));
    assert_eq!(verdict(&history.replace("LAST", ""), &map), Ok(Invalid), "{map}");
}

#[test]
fn draft_asks_what_an_unknown_status_means() {
    let history = "op,value,status,start,end\nput,1,ok,1,2\nput,2,busy,3,4\nget,2,ok,5,6\n";
    let map = drafted(history);
    check_rejected(history, &map, "What does `status in [\"busy\"]` mean?");
    let completed = map.split("undecided:").next().unwrap().to_string() + "fail: status == 'busy'";
    assert_eq!(verdict(history, &completed), Ok(Invalid));
}

#[test]
fn draft_asks_if_several_fields_fit_equally_well() {
    for (operations, options) in [
        (
            "'op':'put','body':7,'attempt':1
             'op':'put','body':9,'attempt':1
             'op':'get','body':7,'attempt':1",
            "Give it an `argument`. `attempt` and `body` fit equally well",
        ),
        (
            "'op':'put','value':1
             'op':'put','value':2
             'op':'get','body':2,'attempt':1",
            "Give it a `result`. `attempt` and `body` fit equally well",
        ),
        (
            "'now':'put','before':'get','value':1
             'now':'get','before':'put','value':1",
            "`before` and `now` fit equally well",
        ),
    ] {
        let history = lines(operations);
        let map = drafted(&history);
        assert!(map.split_once("undecided:").unwrap().1.contains(options), "{map}");
        assert!(verdict(&history, &map).is_err(), "{map}");
    }
    let copies = lines("'op':'put','a':7,'b':7\n'op':'get','a':8,'b':8\n'op':'get','a':7,'b':7");
    assert_eq!(verdict(&copies, &drafted(&copies)), Ok(Invalid));
}

#[test]
fn draft_that_contradicts_check_is_unfinished() {
    let history = "op,value,output,start,end\nadd,1,true,1,2\nadd,1,true,3,4\nread,,[1],5,6\n";
    check_rejected(history, &drafted(history), "another verdict without this map");
}

/// Returns the questions of a draft.
fn questions(map: &str) -> &str {
    map.split_once("undecided:").map_or("", |(_, questions)| questions)
}

#[test]
fn every_output_gets_a_rule_or_a_question() {
    let outputs = [
        ("false", "output"),
        ("true", "output"),
        ("0", "output"),
        ("409", "output"),
        ("'busy'", "output"),
        ("[5]", "output"),
        ("{'done':false}", "output.done"),
        ("{'rows':3}", "output.rows"),
    ];
    for (first, second) in [
        ("'op':'acquire','output':7", "renew"),
        ("'op':'acquire','output':7", "release"),
        ("'op':'get','output':7", "put"),
        ("'op':'get','output':7", "delete"),
        ("'op':'get','output':7", "add"),
        ("'op':'dequeue','output':7", "enqueue"),
    ] {
        for (output, field) in outputs {
            let history = lines(&format!("{first}\n'op':'{second}','value':7,'output':{output}"));
            // Without the comparison of verdicts, which needs the options of the model.
            let draft = Draft::of(file(&history).path(), &Default::default(), &|_| false);
            let map = draft.unwrap().to_string();
            let (draft, _): (Value, _) = yaml::parse(Path::new("map.yaml"), &map).unwrap();
            let own = &draft["operations"][second];
            let rules =
                ["result", "ok", "fail", "info"].map(|key| own.get(key).or_else(|| draft.get(key)));
            let has_rule = rules.iter().flatten().any(|rule| rule.to_string().contains("output"));
            assert!(has_rule || questions(&map).contains(&format!("`{field}")), "{map}");
        }
    }
}

#[test]
fn output_that_says_nothing_needs_no_question() {
    for output in ["null", "''", "7", "{}", "{'value':0,'found':false}"] {
        let put = format!("'op':'put','value':7,'output':{output}");
        let history = lines(&format!("{put}\n'op':'get','output':{{'value':7,'found':true}}"));
        assert_eq!(verdict(&history, &drafted(&history)), Ok(Valid), "{output}");
    }
}

/// Lists the sample histories of the repository that are in no native form.
fn foreign_samples() -> Vec<std::path::PathBuf> {
    let workspace = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let reported = ["", "maps", "recorders", "recordings"]
        .map(|name| workspace.join("harness/tests/samples/reported").join(name));
    let directories = reported.into_iter().chain([workspace.join("checker/tests/recordings")]);
    let entries = directories.flat_map(|directory| std::fs::read_dir(directory).unwrap());
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.filter(|path| checker::import::mapping::may_need_map(path, &Default::default())).collect()
}

#[test]
fn draft_without_questions_gives_the_verdict_of_every_sample() {
    let verdict = |path: &Path, settings: &Settings| {
        checker::analyze(path, settings).ok().map(|it| it.judgement.verdict)
    };
    let mut compared = 0;
    for path in foreign_samples() {
        let Ok(map) = draft(&path, &Settings::default()) else { continue };
        // A user need not give the options to `--draft-map`, which then cannot compare verdicts.
        for options in ["{}", r#"{"ttl":1000000000}"#] {
            let mut plain = Settings::default();
            plain.options = options.parse().unwrap();
            let expected = verdict(&path, &plain);
            if questions(&map).is_empty() && matches!(expected, Some(Valid | Invalid)) {
                let mut mapped = settings(&map).unwrap();
                mapped.options = plain.options.clone();
                assert_eq!(verdict(&path, &mapped), expected, "{}:\n{map}", path.display());
                compared += 1;
            }
        }
    }
    assert!(compared >= 20, "only {compared} verdicts were compared");
}
