//! Crashes in the way that its argument names.

fn append(next: u32) {
    assert!(next == 0, "entry {next} follows a gap");
}

fn first_entry(log: &[u32]) -> u32 {
    *log.first().unwrap()
}

#[allow(unconditional_recursion)]
fn descend(depth: u32) -> u32 {
    descend(depth + 1) + 1
}

fn main() {
    match std::env::args().nth(1).unwrap().as_str() {
        "thread" => std::thread::spawn(|| append(std::process::id())).join().unwrap(),
        "unwrap" => drop(first_entry(&[])),
        _ => drop(descend(0)),
    }
}
