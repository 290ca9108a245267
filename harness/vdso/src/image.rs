//! The vDSO of a process: the small library that the kernel maps into every program, which returns
//! the time without a system call.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use faultline_base::proc;
use object::read::elf::ElfFile64;
use object::{Object, ObjectSymbol};
use procfs::process::MMapPath;

/// No vDSO is larger.
const SIZE_MAX: u64 = 1 << 20;
/// The machine code of `syscall`.
const SYSTEM_CALL: [u8; 2] = [0x0f, 0x05];

/// A copy of the vDSO.
pub(crate) struct Vdso {
    address: u64,
    bytes: Vec<u8>,
}

impl Vdso {
    /// Reads the vDSO of a process.
    pub(crate) fn read(pid: u32, memory: &File) -> io::Result<Self> {
        let maps = proc::maps(pid)?.0;
        if maps.is_empty() {
            // The process has ended.
            return Err(io::ErrorKind::NotFound.into());
        }
        let vdso = maps.iter().find(|map| map.pathname == MMapPath::Vdso);
        let (address, end) = vdso.ok_or_else(|| unusable("has no vDSO"))?.address;
        if end - address > SIZE_MAX {
            return Err(unusable("has a vDSO of an unlikely size"));
        }
        let mut bytes = vec![0; (end - address) as usize];
        memory.read_exact_at(&mut bytes, address)?;
        Ok(Self { address, bytes })
    }

    /// Returns the address of a function.
    pub(crate) fn function(&self, name: &str) -> io::Result<u64> {
        let image: ElfFile64<'_> = ElfFile64::parse(self.bytes.as_slice())
            .map_err(|error| unusable(&format!("has another kind of vDSO ({error})")))?;
        let symbol = image.dynamic_symbols().find(|symbol| symbol.name() == Ok(name));
        let symbol = symbol.ok_or_else(|| unusable(&format!("has no {name} in its vDSO")))?;
        Ok(self.address + symbol.address())
    }

    /// Returns the address of a `syscall` instruction.
    pub(crate) fn system_call(&self) -> io::Result<u64> {
        let place = self.bytes.windows(2).position(|bytes| bytes == SYSTEM_CALL);
        let place = place.ok_or_else(|| unusable("has no system call in its vDSO"))?;
        Ok(self.address + place as u64)
    }
}

fn unusable(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, format!("the program {what}"))
}
