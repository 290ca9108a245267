//! Network namespaces, packet sockets, socket options and the limit of open files of Linux.
//!
//! The harness forbids `unsafe`. The few system calls for which no crate has a safe function stand
//! here, each with the reason why it is safe.

pub mod allocator;
pub mod loopback;
mod namespace;
pub mod open_files;
mod packet_socket;
mod socket_option;

pub use namespace::{
    Namespace, leave_mounts, leave_network, mount_proc_at_start, set_uptime_back_at_start,
};
pub use packet_socket::PacketSocket;
