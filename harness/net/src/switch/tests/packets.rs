//! TCP streams under faults of single packets.

use super::*;

#[test]
fn tcp_repairs_whatever_happens_to_single_packets() {
    isolated("packets::tcp_repairs_whatever_happens_to_single_packets", || {
        let lab = Lab::open();
        lab.impair(Impairment {
            loss: Some(Loss::Independent(0.002)),
            duplicate: 0.01,
            corrupt: 0.002,
            reorder: Some(Reorder { probability: 0.01, by: Duration::from_micros(200) }),
            ..Impairment::default()
        });
        transfer(&lab, 8_000_000);
        let counters = lab.end().counters;
        // Each packet is checked, though the kernel hands over many as one.
        assert!(counters.seen >= 8_000_000 / 1_460, "{counters:?}");
        for count in [counters.dropped, counters.duplicated, counters.corrupted, counters.delayed] {
            assert!(count > 0, "{counters:?}");
        }
        transfer(&lab, 1_000_000);
    });
}

#[test]
fn corrupt_packets_are_found_by_their_checksums() {
    isolated("packets::corrupt_packets_are_found_by_their_checksums", || {
        let lab = Lab::open();
        lab.impair(Impairment { corrupt: 1.0, ..Impairment::default() });
        for _ in 0..100 {
            lab.send("some text");
        }
        lab.seen(100);
        assert_eq!(lab.end().counters.corrupted, 100);
        lab.send("end");
        assert_eq!(receive(&lab.n2), "end");
    });
}

#[test]
fn undetected_corruption_reaches_the_program() {
    isolated("packets::undetected_corruption_reaches_the_program", || {
        let lab = Lab::open();
        lab.impair(Impairment { corrupt: 1.0, undetected: true, ..Impairment::default() });
        let sent = [0b0101_0101; 16];
        let bits_off = |received: &[u8]| -> u32 {
            received.iter().zip(sent).map(|(received, sent)| (received ^ sent).count_ones()).sum()
        };
        lab.n1.send_to(&sent, lab.n2.local_addr().unwrap()).unwrap();
        let mut received = [0; 32];
        let (length, _) = lab.n2.recv_from(&mut received).unwrap();
        assert_eq!((length, bits_off(&received)), (16, 1));
        let (mut dialed, mut accepted) = lab.connect();
        dialed.write_all(&sent).unwrap();
        accepted.read_exact(&mut received[..16]).unwrap();
        assert_eq!(bits_off(&received), 1);
        // The handshake has no data that could be damaged.
        assert_eq!(lab.end().counters.corrupted, 2);
    });
}

#[test]
fn mtu_and_rate_apply_to_packets() {
    isolated("packets::mtu_and_rate_apply_to_packets", || {
        let lab = Lab::open();
        // With headers of 28 bytes.
        lab.impair(Impairment { mtu: Some(1_028), ..Impairment::default() });
        lab.send(&"x".repeat(1_001));
        lab.send(&"y".repeat(1_000));
        assert_eq!(receive(&lab.n2), "y".repeat(1_000));
        assert_eq!(lab.end().counters.dropped, 1);
        let rate = Rate { bytes_per_second: 2_000_000, queue_bytes: 100_000 };
        lab.impair(Impairment { rate: Some(rate), ..Impairment::default() });
        let begin = Instant::now();
        transfer(&lab, 500_000);
        assert!(begin.elapsed() >= Duration::from_millis(200));
    });
}
