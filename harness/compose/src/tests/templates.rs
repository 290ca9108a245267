//! Set-ups with Antithesis test templates.

use serde_json::{Value, json};

use super::{Converted, attempt, service};

const COMPOSE: &str = "services:
  db1: { image: db, volumes: ['one:/data'] }
  db2: { image: db, volumes: ['two:/data'] }
  store: { image: db, annotations: [com.antithesis.exclude.faults=all] }
  health-checker: { image: db, depends_on: [db1] }
  bank: { image: suite, volumes: ['one:/1', 'two:/2'] }";
const SUITE: (&str, &str) = ("docker-daemon:suite/opt/antithesis/test/v1/main/anytime_a", "");

fn faults(result: &Converted) -> Value {
    let workload = result.conversion.workload.as_ref().unwrap();
    serde_yaml::from_str::<Value>(workload).unwrap()["faults"][0]["one_of"].take()
}

#[test]
fn templates_in_an_image_give_a_workload_whose_faults_hit_the_servers() {
    let result = attempt(COMPOSE, &[("db/server", ""), SUITE], &[]).unwrap();
    assert_eq!(result.file["commands"]["template"], "/opt/antithesis/test/v1");
    assert_eq!(result.file["setup"], json!([{ "run": { "image": "db" } }]));
    assert_eq!(result.role_of("bank")["votes"], false);
    let shared = json!({ "/1": "db1:/data", "/2": "db2:/data" });
    assert_eq!(result.node("bank"), json!({ "image": "docker-daemon:suite", "shared": shared }));
    let expected = json!([
        { "partition": { "isolate": "any of db" } },
        { "kill": { "node": "any of db" } },
        { "power_loss": { "node": "any of db" } },
    ]);
    assert_eq!(faults(&result), expected);
}

#[test]
fn only_container_is_the_system_under_test() {
    let compose = service("command: sleep infinity, volumes: ['./t:/opt/antithesis/test/v1/db']");
    let result = attempt(&compose, &[("t/anytime_a", "")], &[]).unwrap();
    assert_eq!(faults(&result), json!([{ "kill": { "node": "any of a" } }]));
}

#[test]
fn images_are_fetched_only_if_templates_are_expected() {
    let convert = |files: &[_]| attempt("services: { a: { image: suite } }", files, &[]).unwrap();
    let config = ("Dockerfile.config", "FROM scratch\nCOPY docker-compose.yaml /");
    assert!(convert(&[SUITE]).conversion.workload.is_none());
    assert!(convert(&[SUITE, config]).conversion.workload.is_some());
    convert(&[config]).assert_contains("build or pull it and convert again");
}

#[test]
fn local_image_is_always_searched() {
    let template = ("oci:suite/opt/antithesis/test/v1/main/anytime_a", "");
    let result = attempt("services: { a: { image: 'oci:suite' } }", &[template], &[]).unwrap();
    assert!(result.conversion.workload.is_some());
}
