//! A setting of glibc's allocator, for the buffers of FUSE.
//!
//! Each mount allocates 16 MiB, of which requests touch a few pages. Once such a block has been
//! freed, glibc takes the next from its heap and clears it, so every power loss would add 16 MiB.

/// Lets each large block have a mapping of its own, whose unused pages take no memory.
pub fn map_large_blocks() {
    // SAFETY: The call takes two numbers, and locks the allocator. If it fails, nothing changes.
    #[cfg(target_env = "gnu")]
    unsafe {
        libc::mallopt(libc::M_MMAP_THRESHOLD, 8 << 20);
    }
}
