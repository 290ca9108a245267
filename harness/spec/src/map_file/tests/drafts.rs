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
        {"in": {"op": "get"}, "out": {"value": 2, "a: #\n": false}, "Start (ms)": 3, "end": 4, "status": 200},
    ]});
    let events = "id,kind,op,value\n1,call,put,5\n1,return,,\n2,call,get,\n2,return,,6\n";
    for history in [&wrapped.to_string(), events, "get,x,50,60\nput,x,10,20\nput,y,30,40\n"] {
        let map = drafted(history);
        assert_eq!(verdict(history, &map), Ok(Invalid), "{map}");
    }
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
