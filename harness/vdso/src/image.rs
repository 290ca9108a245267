//! The vDSO of a process: the small library that the kernel maps into every program, which returns
//! the time without a system call.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use object::read::elf::ElfFile64;
use object::{Object, ObjectSymbol};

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
        let maps = maps(pid)?;
        let vdso = maps.lines().find(|line| line.ends_with("[vdso]"));
        let (address, end) = vdso.and_then(range).ok_or_else(|| unusable("has no vDSO"))?;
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

/// Reads `/proc/<pid>/maps`, which is empty once the process has ended.
pub(crate) fn maps(pid: u32) -> io::Result<String> {
    match std::fs::read(format!("/proc/{pid}/maps"))? {
        maps if maps.is_empty() => Err(io::ErrorKind::NotFound.into()),
        maps => Ok(String::from_utf8_lossy(&maps).into_owned()),
    }
}

/// Returns the addresses of a line of [`maps`].
fn range(line: &str) -> Option<(u64, u64)> {
    let (begin, end) = line.split_whitespace().next()?.split_once('-')?;
    let begin = u64::from_str_radix(begin, 16);
    let end = u64::from_str_radix(end, 16);
    Some((begin.ok()?, end.ok()?)).filter(|(begin, end)| begin < end)
}

fn unusable(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, format!("the program {what}"))
}
