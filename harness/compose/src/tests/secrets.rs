//! Passwords are named in the system file, and not copied into it.

use serde_json::json;

use super::{attempt, converted, service};

#[test]
fn secret_variables_and_files_become_references() {
    let compose = service(
        "command: 'serve x$P', env_file: db.env, secrets: [tls-key], \
         environment: [API_TOKEN, DB_PASSWORD=$P, URL=$URL, OTHER=$OTHER]",
    ) + "secrets: { tls-key: { file: key } }";
    let env = "P=CANARY1\nURL=db://u:$P@a\nOTHER=db://u:CANARY2@a\nUNUSED_TOKEN=CANARY3";
    let files = [(".env", env), ("db.env", "ROOT_PASSWORD=CANARY4"), ("key", "CANARY5")];
    let result = attempt(&compose, &files, &[("API_TOKEN", "CANARY6")]).unwrap();
    assert!(!format!("{:?}", result.conversion).contains("CANARY"));
    let sources = json!({
        "API_TOKEN": { "secret_env": "API_TOKEN" },
        "OTHER": { "secret_env": "OTHER", "env_file": "./.env" },
        "P": { "secret_env": "P", "env_file": "./.env" },
        "ROOT_PASSWORD": { "secret_env": "ROOT_PASSWORD", "env_file": "./db.env" },
        "tls_key": { "secret_file": "./key" },
    });
    assert_eq!(result.file["with"], sources);
    assert_eq!(result.node("a")["arguments"], json!(["serve", "x<P>"]));
    assert_eq!(result.node("a")["environment"]["URL"], "db://u:<P>@a");
}

#[test]
fn literal_password_stays_with_a_todo() {
    let result = converted(&service("environment: ['DB_PASSWORD=${P:-example}']"));
    assert_eq!(result.node("a")["environment"]["DB_PASSWORD"], "example");
    result.assert_contains("will contain the password in DB_PASSWORD");
}

#[test]
fn names_and_paths_are_filled_in_and_reported() {
    let compose = service("command: $PWD, volumes: ['$CREDENTIALS:/c:ro']");
    let result = attempt(&compose, &[], &[("PWD", "/here"), ("CREDENTIALS", "./c")]).unwrap();
    let expected = json!({ "image": "i", "arguments": ["/here"], "mounts": { "/c": "./c" } });
    assert_eq!(result.node("a"), expected);
    result.assert_contains("(check them for secrets): CREDENTIALS");
}

#[test]
fn variables_are_secret_by_their_place_or_a_numbered_name() {
    let compose = service(
        "command: 'x --requirepass ${A}', entrypoint: [x, --password, $B], \
         environment: ['U=db://u:${C}@a', G=$DB_PASSWORD_1, H=$REDISCLI_AUTH]",
    );
    let variables = ["A", "B", "C", "DB_PASSWORD_1", "REDISCLI_AUTH"].map(|it| (it, "CANARY"));
    let text = attempt(&compose, &[], &variables).unwrap().conversion.text;
    assert!(!text.contains("CANARY"), "{text}");
}

#[test]
fn keys_and_passwords_of_database_clients_are_secret() {
    let compose = service(
        "environment: [JWT_KEY, NEO4J_AUTH], command: 'redis-cli -a ${A}', \
         healthcheck: { test: 'mysqladmin ping -p${B}' }",
    );
    let variables = ["A", "B", "JWT_KEY", "NEO4J_AUTH"].map(|it| (it, "CANARY-123456"));
    let text = attempt(&compose, &[], &variables).unwrap().conversion.text;
    assert!(!text.contains("CANARY"), "{text}");
}

#[test]
fn variable_with_several_flags_is_split_and_reported() {
    let flags = [("FLAGS", "--password sesame --fast")];
    let result = attempt(&service("command: serve $FLAGS"), &[], &flags).unwrap();
    assert_eq!(result.node("a")["arguments"], json!(["serve", "--password", "sesame", "--fast"]));
    result.assert_contains("(check them for secrets): FLAGS");
}

#[test]
fn secret_of_an_env_file_has_a_todo_because_the_shell_overrides_it() {
    let result = attempt(&service("env_file: db.env"), &[("db.env", "PASSWORD=sesame")], &[]);
    result.unwrap().assert_contains("shell variables override the secrets of `env_file`");
}
