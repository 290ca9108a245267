//! The checksum of IP, TCP, UDP and ICMP (RFC 1071).

/// Returns the checksum of some bytes, in which its own field must be zero, or hold the sum of the
/// pseudo header.
pub(super) fn of(bytes: &[u8]) -> u16 {
    !fold(sum(bytes))
}

/// Returns the sum of the pseudo header for a segment of TCP or UDP in an IP packet. It is not
/// complemented, because the sum over the segment continues from it.
pub(super) fn of_pseudo_header(ip: &[u8], protocol: u8, segment_bytes: usize) -> u16 {
    let addresses = if ip[0] >> 4 == 6 { &ip[8..40] } else { &ip[12..20] };
    fold(sum(addresses) + u64::from(protocol) + segment_bytes as u64)
}

/// Returns the checksum of the TCP segment in an IPv4 packet whose checksum field is zero.
pub(super) fn of_transport(ip: &[u8]) -> u16 {
    let segment = &ip[usize::from(ip[0] & 0x0f) * 4..];
    !fold(u64::from(of_pseudo_header(ip, ip[9], segment.len())) + sum(segment))
}

/// Fills in the checksum of an IPv4 header.
pub(super) fn write_ip(header: &mut [u8]) {
    header[10..12].fill(0);
    let sum = of(header);
    header[10..12].copy_from_slice(&sum.to_be_bytes());
}

fn sum(bytes: &[u8]) -> u64 {
    let (pairs, rest) = bytes.as_chunks();
    let whole: u64 = pairs.iter().map(|pair| u64::from(u16::from_be_bytes(*pair))).sum();
    whole + rest.first().map_or(0, |last| u64::from(*last) << 8)
}

fn fold(mut sum: u64) -> u16 {
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    sum as u16
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn checksum_matches_the_example_of_rfc_1071() {
        let bytes = [0x00, 0x01, 0xf2, 0x03, 0xf4, 0xf5, 0xf6, 0xf7];
        assert_eq!(of(&bytes), !0xddf2);
        assert_eq!(of(&[0x01]), !0x0100);
    }

    #[test]
    fn complete_ip_header_sums_to_zero() {
        let mut header = [0x45, 0, 0, 115, 0, 0, 0x40, 0, 64, 17, 9, 9, 10, 0, 0, 1, 10, 0, 0, 2];
        write_ip(&mut header);
        assert_eq!(of(&header), 0);
    }
}
