//! The functions that replace those of the vDSO, in assembly.
//!
//! They are copied from this program into the other process, to the beginning of a page, with the
//! control page (`control.rs`) right behind. So they refer to nothing but themselves and that page,
//! by distance. They keep to the C calling convention, and use little stack because Go calls the
//! vDSO on small ones.
//!
//! Each asks the kernel for the real time and corrects it. The settings of a clock exist twice: the
//! harness writes the pair that is not in use, and then changes `number`, whose last bit chooses
//! the pair in use. A function that finds `number` changed afterwards begins again. So it never
//! waits for the harness, and never uses half of a change.

use core::arch::global_asm;

/// The size of a page on x86-64.
pub(crate) const PAGE: u64 = 4096;

global_asm!(
    ".pushsection .rodata.faultline_vdso, \"a\"",
    ".globl faultline_vdso_begin, faultline_vdso_clock_gettime, faultline_vdso_gettimeofday",
    ".globl faultline_vdso_time, faultline_vdso_return, faultline_vdso_end",
    ".globl faultline_vdso_system_call",
    ".balign 16",
    "faultline_vdso_begin:",
    // int clock_gettime(clockid_t edi, struct timespec *rsi)
    "faultline_vdso_clock_gettime:",
    "    mov eax, {sys_clock_gettime}",
    "    call 4f",
    "    test eax, eax",
    "    jnz 2f",
    "    cmp edi, {clock_max}", // Clocks of other processes have negative numbers.
    "    ja 2f",
    "    imul rax, [rsi], 1000000000",
    "    add rax, [rsi + 8]",
    "    call 5f",
    "    xor edx, edx",
    "    mov ecx, 1000000000",
    "    div rcx",
    "    mov [rsi], rax",
    "    mov [rsi + 8], rdx",
    "    xor eax, eax",
    "2:  ret",
    // int gettimeofday(struct timeval *rdi, struct timezone *rsi)
    ".balign 16",
    "faultline_vdso_gettimeofday:",
    "    mov eax, {sys_gettimeofday}",
    "    call 4f",
    "    test eax, eax",
    "    jnz 2f",
    "    test rdi, rdi",
    "    jz 2f",
    "    mov rsi, rdi",
    "    imul rax, [rsi], 1000000",
    "    add rax, [rsi + 8]",
    "    imul rax, rax, 1000",
    "    xor edi, edi", // CLOCK_REALTIME
    "    call 5f",
    "    xor edx, edx",
    "    mov ecx, 1000",
    "    div rcx",
    "    xor edx, edx",
    "    mov ecx, 1000000",
    "    div rcx",
    "    mov [rsi], rax",
    "    mov [rsi + 8], rdx",
    "    xor eax, eax",
    "2:  ret",
    // time_t time(time_t *rdi)
    ".balign 16",
    "faultline_vdso_time:",
    "    push rdi",
    "    sub rsp, 16",
    "    xor edi, edi",
    "    mov rsi, rsp",
    "    mov eax, {sys_clock_gettime}",
    "    call 4f",
    "    imul rax, [rsi], 1000000000",
    "    add rax, [rsi + 8]",
    "    call 5f",
    "    xor edx, edx",
    "    mov ecx, 1000000000",
    "    div rcx",
    "    add rsp, 16",
    "    pop rdi",
    "    test rdi, rdi",
    "    jz 2f",
    "    mov [rdi], rax",
    "2:  ret",
    // Makes a system call that the filter lets pass.
    "4:  mov r9d, {ours}",
    "faultline_vdso_system_call:",
    "    syscall",
    "    xor r9d, r9d",
    "    ret",
    // Corrects the real time of clock edi in rax, both in nanoseconds. Keeps rsi.
    ".balign 16",
    "5:  mov edi, edi", // The upper half of the register may hold anything.
    "    lea r8, [rip + faultline_vdso_begin + {page}]",
    "    mov r9, [r8 + {bases} + rdi * 8]",
    "    add r8, {wall}",
    "    mov ecx, {wall_clocks}",
    "    bt ecx, edi",
    "    jc 6f",
    "    add r8, {monotonic} - {wall}",
    "    mov ecx, {monotonic_clocks}",
    "    bt ecx, edi",
    "    jc 6f",
    "    ret", // It counts CPU time, which is never changed.
    "6:  lock inc qword ptr [r8 + {calls}]",
    "    mov r10, rax",
    "7:  mov rdi, [r8]",
    "    mov r11d, edi",
    "    and r11d, 1",
    "    shl r11d, 5",
    "    lea r11, [r8 + r11 + {settings}]",
    "    mov rax, r10",
    "    sub rax, r9",
    "    sub rax, [r11]", // The time since the anchor.
    "    mov rcx, [r11 + 24]",
    "    cmovs rcx, [r11 + 16]",
    "    imul rcx",
    "    shrd rax, rdx, 32",
    "    add rax, [r11 + 8]",
    "    cmp rdi, [r8]",
    "    jne 7b",
    "    add rax, r10",
    "    mov ecx, 0",
    "    cmovs rax, rcx", // No clock shows a time before its beginning.
    "    ret",
    // Where a call returns to that the harness makes.
    "faultline_vdso_return:",
    "    int3",
    "faultline_vdso_end:",
    ".popsection",
    sys_clock_gettime = const libc::SYS_clock_gettime,
    sys_gettimeofday = const libc::SYS_gettimeofday,
    ours = const crate::calls::OURS,
    page = const PAGE,
    clock_max = const crate::control::CLOCK_MAX,
    bases = const crate::control::BASES,
    wall = const crate::control::WALL,
    monotonic = const crate::control::MONOTONIC,
    wall_clocks = const crate::control::WALL_CLOCKS,
    monotonic_clocks = const crate::control::MONOTONIC_CLOCKS,
    calls = const crate::control::CALLS,
    settings = const crate::control::SETTINGS,
);

unsafe extern "C" {
    #[link_name = "faultline_vdso_begin"]
    static BEGIN: u8;
    #[link_name = "faultline_vdso_clock_gettime"]
    static CLOCK_GETTIME: u8;
    #[link_name = "faultline_vdso_gettimeofday"]
    static GETTIMEOFDAY: u8;
    #[link_name = "faultline_vdso_time"]
    static TIME: u8;
    #[link_name = "faultline_vdso_system_call"]
    static SYSTEM_CALL: u8;
    #[link_name = "faultline_vdso_return"]
    static RETURN: u8;
    #[link_name = "faultline_vdso_end"]
    static END: u8;
}

/// The functions of the vDSO that are replaced, with the distance of each replacement from the
/// beginning of the code.
pub(crate) fn replacements() -> [(&'static str, u64); 3] {
    [
        ("__vdso_clock_gettime", distance(&raw const CLOCK_GETTIME)),
        ("__vdso_gettimeofday", distance(&raw const GETTIMEOFDAY)),
        ("__vdso_time", distance(&raw const TIME)),
    ]
}

/// The distance from the beginning of the code to the instruction that hands control back.
pub(crate) fn return_point() -> u64 {
    distance(&raw const RETURN)
}

/// The distance from the beginning of the code to a `syscall` instruction.
pub(crate) fn system_call() -> u64 {
    distance(&raw const SYSTEM_CALL)
}

/// The machine code of all functions.
pub(crate) fn bytes() -> &'static [u8] {
    let length = distance(&raw const END) as usize;
    // SAFETY: Both symbols are labels of the assembly above, in this order and in one section of
    // constants, which nothing writes. So all bytes between them can be read for ever.
    unsafe { std::slice::from_raw_parts(&raw const BEGIN, length) }
}

fn distance(label: *const u8) -> u64 {
    (label.addr() - (&raw const BEGIN).addr()) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_code_fits_in_its_page() {
        assert!((1..PAGE as usize).contains(&bytes().len()));
        let filter = 16 + 8 * crate::calls::filter().len() as u64;
        assert!(crate::control::FILTER + filter < PAGE - 256, "the rest is a stack");
        assert_eq!(bytes()[return_point() as usize..], [0xcc]);
    }
}
