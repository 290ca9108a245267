//! Starts programs that end with the harness, and finds and signals their processes.

mod caller;
mod family;
mod free_command;
mod hiding;
pub mod kernel;
mod machine;
mod memory;
pub mod namespace;
mod own_directory;
mod private_directory;
mod program;
mod sockets;
pub(crate) mod tree;
mod user;
mod visitor;

pub use netns::open_files;

pub use self::caller::caller;
pub use self::family::Family;
pub use self::free_command::{FreeCommand, Ran};
pub(crate) use self::hiding::{Hiding, VIEW_NAME};
pub use self::machine::{Boot, Machine};
pub use self::memory::Memory;
pub(crate) use self::own_directory::attach;
pub(crate) use self::private_directory::clone_mounts;
pub use self::private_directory::{make_private, own_tmp};
pub use self::program::{
    OURSELVES, Programs, executable, fingerprint, guarded, guarded_as, guarded_session,
    set_own_fingerprint, sha256,
};
pub use self::sockets::{SocketOwners, TcpSocket};
pub use self::user::User;
pub use self::visitor::Places;
pub(crate) use self::visitor::Visitor;
