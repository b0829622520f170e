//! The consensus WAL: Malachite's log format on a file in memory.

use std::{
    io::{self, Cursor, Read, Seek, SeekFrom, Write},
    marker::PhantomData,
    path::Path,
    sync::Arc,
};

use async_trait::async_trait;
use malachitebft_core_types::{Context, Height as _};
use malachitebft_engine::wal::{Msg, WalCodec, WalRef, decode_entry, encode_entry};
use malachitebft_wal::{Storage, log::Log};
use ractor::{Actor, ActorProcessingErr};

use crate::{process::Process, world::World};

/// The contents of a file, in the page cache and on disk.
#[derive(Clone, Default)]
pub(crate) struct File {
    pub(crate) cached: Vec<u8>,
    synced: Vec<u8>,
}

impl File {
    /// Durably cuts the file to a length.
    pub(crate) fn truncate(&mut self, length: usize) {
        self.cached.truncate(length);
        self.synced.clone_from(&self.cached);
    }

    pub(crate) fn is_synced(&self) -> bool {
        self.cached == self.synced
    }

    /// Keeps a random part of the writes since the last sync.
    pub(crate) fn lose_power(&mut self, world: &World) {
        if self.is_synced() {
            return;
        }
        world.count("unsynced WAL entries at a power loss");
        let (mut random, length) = (world.random(), self.cached.len());
        if self.cached.starts_with(&self.synced) {
            let (synced, unsynced) = (self.synced.len(), length - self.synced.len());
            let torn = random.index(unsynced);
            self.cached.truncate(synced + random.pick(&[0, 0, torn, unsynced]));
            // The file's new length may reach the disk before its data.
            if random.percent(30) {
                self.cached.resize(length, 0);
            }
        } else {
            // A reset overwrites the header and then truncates. Either step may be lost.
            let old_entries = self.synced.get(length..).unwrap_or_default();
            match random.index(3) {
                0 => self.cached.clone_from(&self.synced),
                1 => self.cached.extend_from_slice(old_entries),
                _ => {}
            }
        }
        self.synced.clone_from(&self.cached);
    }
}

/// A process's handle of its node's WAL file.
pub(crate) struct OpenFile {
    process: Arc<Process>,
    position: u64,
}

impl OpenFile {
    fn with<T>(
        &mut self,
        access: impl FnOnce(&mut Cursor<&mut Vec<u8>>) -> io::Result<T>,
    ) -> io::Result<T> {
        self.process.check_running()?;
        let mut file = self.process.node.wal.lock();
        let mut cursor = Cursor::new(&mut file.cached);
        cursor.set_position(self.position);
        let result = access(&mut cursor);
        self.position = cursor.position();
        result
    }
}

impl Read for OpenFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.with(|file| file.read(buffer))
    }
}

impl Seek for OpenFile {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.with(|file| file.seek(to))
    }
}

impl Write for OpenFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        // The last page may still have space, so an entry can be torn between two of its writes.
        if self.position >= self.size_bytes()? && self.position.is_multiple_of(3) {
            self.process.check_space()?;
        }
        self.with(|file| file.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Storage for OpenFile {
    type OpenOptions = Arc<Process>;

    fn open_with(_: impl AsRef<Path>, process: Arc<Process>) -> io::Result<Self> {
        Ok(Self { process, position: 0 })
    }

    fn size_bytes(&self) -> io::Result<u64> {
        Ok(self.process.node.wal.lock().cached.len() as u64)
    }

    fn truncate_to(&mut self, size: u64) -> io::Result<()> {
        self.with(|file| {
            file.get_mut().resize(size as usize, 0);
            Ok(())
        })
    }

    fn sync_all(&mut self) -> io::Result<()> {
        self.process.disk_step()?;
        self.process.node.wal.lock().truncate(usize::MAX);
        self.process.disk_step()
    }
}

/// Serves Malachite's WAL requests like Malachite's own actor, which needs a thread and a real file.
pub(crate) struct WalActor<C, K> {
    pub(crate) process: Arc<Process>,
    pub(crate) codec: K,
    pub(crate) context: PhantomData<C>,
}

#[async_trait]
impl<C: Context, K: WalCodec<C>> Actor for WalActor<C, K> {
    type Msg = Msg<C>;
    /// The log, and the height that consensus has started.
    type State = (Log<OpenFile>, C::Height);
    type Arguments = ();

    async fn pre_start(&self, _: WalRef<C>, (): ()) -> Result<Self::State, ActorProcessingErr> {
        Ok((Log::open_with("", self.process.clone())?, C::Height::ZERO))
    }

    async fn handle(
        &self,
        _: WalRef<C>,
        message: Msg<C>,
        (log, current): &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        // A reply fails only if consensus has stopped.
        match message {
            Msg::StartedHeight(height, reply) => {
                let entries = if std::mem::replace(current, height) == height {
                    Ok(Vec::new())
                } else if height.as_u64() != log.sequence() {
                    self.process.sync_delay().await;
                    log.reset(height.as_u64()).map(|()| Vec::new())
                } else if log.is_empty() {
                    Ok(Vec::new())
                } else {
                    self.process.world.count("WAL replay");
                    let decode = |entry: io::Result<Vec<u8>>| decode_entry(&self.codec, &*entry?);
                    log.iter().map(|entries| entries.map(decode).collect())
                };
                let _ = reply.send(entries.map_err(Into::into));
            }
            Msg::Reset(height, reply) => {
                *current = height;
                let _ = reply.send(log.reset(height.as_u64()).map_err(Into::into));
            }
            Msg::Append(height, input, reply) => {
                let mut entry = Vec::new();
                let mut result = encode_entry(input, &self.codec, &mut entry);
                if result.is_ok() && height == *current && !entry.is_empty() {
                    result = log.append(&entry);
                }
                let _ = reply.send(result.map_err(Into::into));
            }
            Msg::Flush(reply) => {
                self.process.sync_delay().await;
                let _ = reply.send(log.flush().map_err(Into::into));
            }
            Msg::Dump => {}
        }
        Ok(())
    }
}
