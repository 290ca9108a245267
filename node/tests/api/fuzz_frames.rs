//! The entry points of the fuzz targets on their seeds, on every prefix of them, and with every bit
//! flipped.

#[expect(unreachable_pub, reason = "it is the library of the fuzz targets")]
#[path = "../../fuzz/src/lib.rs"]
mod frames;

use std::path::Path;

/// Feeds the seeds of a fuzz target to its entry point, and inputs that differ from them a little.
fn check(target: &str, entry_point: fn(&[u8])) {
    let seeds = Path::new(env!("CARGO_MANIFEST_DIR")).join("fuzz/seeds").join(target);
    let mut inputs = 0;
    for seed in std::fs::read_dir(seeds).unwrap() {
        let mut bytes = std::fs::read(seed.unwrap().path()).unwrap();
        for place in 0..bytes.len() {
            entry_point(&bytes[..place]);
            for bit in 0..8 {
                bytes[place] ^= 1 << bit;
                entry_point(&bytes);
                bytes[place] ^= 1 << bit;
                inputs += 1;
            }
        }
        entry_point(&bytes);
    }
    assert!(inputs > 0, "{target} has no seeds");
}

#[test]
fn frames_of_peers_never_crash_a_node() {
    check("peer_frames", frames::peer_frames);
}

#[test]
fn frames_of_clients_are_read_as_they_were_written() {
    check("client_frames", frames::client_frames);
}
