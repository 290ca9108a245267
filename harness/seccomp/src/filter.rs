//! The program with which the kernel decides which calls it holds.

use libc::{BPF_ABS, BPF_JEQ, BPF_JGE, BPF_JMP, BPF_K, BPF_LD, BPF_RET, BPF_W, sock_filter};

use crate::calls::{CALLS, Group};

/// The architecture of this program in `linux/audit.h`: its ELF machine, 64 bits, little-endian.
#[cfg(target_arch = "x86_64")]
const ARCHITECTURE: u32 = 0xc000_0000 | 62;
#[cfg(target_arch = "aarch64")]
const ARCHITECTURE: u32 = 0xc000_0000 | 183;

/// The offsets of the number and the architecture in `struct seccomp_data`.
const NUMBER_AT: u32 = 0;
const ARCHITECTURE_AT: u32 = 4;
/// Numbers from here on are calls of the x32 convention, which is not needed.
const X32: u32 = 0x4000_0000;

/// Returns a filter that holds the calls of some groups and lets all others pass.
pub(crate) fn filter(groups: &[Group]) -> Vec<sock_filter> {
    let held: Vec<_> = CALLS.iter().filter(|call| groups.contains(&call.group)).collect();
    let mut program = vec![
        load(ARCHITECTURE_AT),
        // A program of another architecture has other numbers, and is left alone.
        skip_unless(BPF_JEQ, ARCHITECTURE, 1 + 2 + held.len()),
        load(NUMBER_AT),
        skip_unless(BPF_JGE, X32, 1),
        reply(libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32),
    ];
    for (place, call) in held.iter().enumerate() {
        // Over the other comparisons and the permission.
        program.push(skip_if(BPF_JEQ, call.number as u32, held.len() - place));
    }
    program.push(reply(libc::SECCOMP_RET_ALLOW));
    program.push(reply(libc::SECCOMP_RET_USER_NOTIF));
    program
}

fn load(offset: u32) -> sock_filter {
    sock_filter { code: (BPF_LD | BPF_W | BPF_ABS) as u16, jt: 0, jf: 0, k: offset }
}

fn skip_if(comparison: u32, value: u32, count: usize) -> sock_filter {
    let count = u8::try_from(count).expect("there are few calls");
    sock_filter { code: (BPF_JMP | comparison | BPF_K) as u16, jt: count, jf: 0, k: value }
}

fn skip_unless(comparison: u32, value: u32, count: usize) -> sock_filter {
    let skip = skip_if(comparison, value, count);
    sock_filter { jt: 0, jf: skip.jt, ..skip }
}

fn reply(with: u32) -> sock_filter {
    sock_filter { code: (BPF_RET | BPF_K) as u16, jt: 0, jf: 0, k: with }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs a filter as the kernel does.
    fn run(program: &[sock_filter], architecture: u32, number: u32) -> u32 {
        let mut at = 0;
        let mut value = 0;
        loop {
            let sock_filter { code, jt, jf, k } = program[at];
            let code = u32::from(code);
            at += 1;
            let holds = match code {
                _ if code == BPF_LD | BPF_W | BPF_ABS => {
                    value = if k == NUMBER_AT { number } else { architecture };
                    continue;
                }
                _ if code == BPF_JMP | BPF_JEQ | BPF_K => value == k,
                _ if code == BPF_JMP | BPF_JGE | BPF_K => value >= k,
                _ => return k,
            };
            at += usize::from(if holds { jt } else { jf });
        }
    }

    #[test]
    fn only_the_calls_of_the_groups_are_held() {
        for groups in [&[][..], &[Group::Fsync], &[Group::Write, Group::Open], &[Group::Read]] {
            let filter = filter(groups);
            for number in 0..600 {
                let mut calls = CALLS.iter().filter(|call| call.number == i64::from(number));
                let expected = if calls.any(|call| groups.contains(&call.group)) {
                    libc::SECCOMP_RET_USER_NOTIF
                } else {
                    libc::SECCOMP_RET_ALLOW
                };
                assert_eq!(run(&filter, ARCHITECTURE, number), expected, "{groups:?}, {number}");
                let elsewhere = run(&filter, ARCHITECTURE ^ 1, number);
                assert_eq!(elsewhere, libc::SECCOMP_RET_ALLOW);
            }
            let refused = libc::SECCOMP_RET_ERRNO | libc::ENOSYS as u32;
            assert_eq!(run(&filter, ARCHITECTURE, X32 + 1), refused);
        }
    }
}
