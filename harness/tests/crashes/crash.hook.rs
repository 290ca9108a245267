//! Panics at the place that its argument names. color-eyre prints that.

fn append(entry: Option<u32>) -> u32 {
    entry.unwrap()
}

fn vote(term: Option<u32>) -> u32 {
    term.unwrap()
}

fn main() {
    color_eyre::install().unwrap();
    match std::env::args().nth(1).as_deref() {
        Some("append") => append(None),
        _ => vote(None),
    };
}
