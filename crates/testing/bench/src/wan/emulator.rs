//! Delays and drops the packets between validators, also on kernels without netem.
//!
//! The kernel routes the packets into a TUN device, and the emulator writes them back when they are
//! due. TCP therefore sees the real round-trip time, which a delaying proxy would hide.

use std::{
    cmp::Reverse,
    collections::{BinaryHeap, HashMap},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        mpsc::{self, Receiver, RecvTimeoutError, Sender},
    },
    thread,
    time::{Duration, Instant},
};

use eyre::Result;
use tappers::Tun;

use super::{links::Links, namespace, sockets::Segment};

/// The size of the buffer for one packet, which is above the MTU of the device.
const PACKET_BYTES: usize = 2_048;

struct Packet {
    segment: Segment,
    sent: Instant,
    bytes: Vec<u8>,
}

/// The network that is being emulated.
struct Network {
    links: Links,
    /// The validator that listens on each port.
    listeners: HashMap<u16, usize>,
    /// The validator that opened each connection, by source and destination port.
    dialers: HashMap<(u16, u16), usize>,
    /// The process of each validator. While this is empty, no connection can be opened.
    pids: Vec<u32>,
    /// The bytes of all packets between validators.
    bytes: u64,
}

impl Network {
    /// Returns when a packet arrives, or `None` if it is lost. Other processes are not delayed.
    fn arrival(&mut self, packet: &Packet) -> Option<Instant> {
        let Segment { source, destination, .. } = packet.segment;
        let owner = |port, other| {
            self.listeners.get(&port).or_else(|| self.dialers.get(&(port, other))).copied()
        };
        match (owner(source, destination), owner(destination, source)) {
            (Some(from), Some(to)) if from != to => {
                self.bytes += packet.bytes.len() as u64;
                self.links.arrival(from, to, packet.sent)
            }
            _ => Some(packet.sent),
        }
    }
}

/// The handle of the emulator's threads, which run until the process ends.
#[derive(Clone)]
pub(super) struct Emulator {
    network: Arc<Mutex<Option<Network>>>,
    in_transit: Sender<(Instant, Vec<u8>)>,
}

impl Emulator {
    pub(super) fn start() -> Result<Self> {
        let device = Arc::new(namespace::open_device()?);
        let ((in_transit, arriving), (opening, opened)) = (mpsc::channel(), mpsc::channel());
        let emulator = Self { network: Arc::default(), in_transit };
        let (reader, finder, output) = (emulator.clone(), emulator.clone(), device.clone());
        thread::spawn(move || reader.read(&device, &opening));
        thread::spawn(move || opened.iter().for_each(|packet| finder.open(packet)));
        thread::spawn(move || deliver(&output, &arriving));
        Ok(emulator)
    }

    /// Emulates a new network, in which each validator listens on its `ports`.
    pub(super) fn connect(&self, links: Links, ports: &[Vec<u16>]) -> Result<()> {
        let owned = ports.iter().enumerate();
        let listeners: HashMap<_, _> =
            owned.flat_map(|(index, ports)| ports.iter().map(move |port| (*port, index))).collect();
        namespace::divert(listeners.keys().copied())?;
        let (dialers, pids) = Default::default();
        *self.network() = Some(Network { links, listeners, dialers, pids, bytes: 0 });
        Ok(())
    }

    /// Sets the process of each validator.
    pub(super) fn set_pids(&self, pids: Vec<u32>) {
        if let Some(network) = self.network().as_mut() {
            network.pids = pids;
        }
    }

    /// Returns the bytes that the validators have sent to each other.
    pub(super) fn bytes(&self) -> u64 {
        self.network().as_ref().map_or(0, |network| network.bytes)
    }

    fn network(&self) -> MutexGuard<'_, Option<Network>> {
        self.network.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads packets. The first packet of a connection goes to another thread, because looking up its
    /// sender would hold up all other packets.
    fn read(&self, device: &Tun, opening: &Sender<Packet>) {
        let mut buffer = [0; PACKET_BYTES];
        while let Ok(length) = device.recv(&mut buffer) {
            let Some(segment) = Segment::parse(&buffer[..length]) else { continue };
            let packet = Packet { segment, sent: Instant::now(), bytes: buffer[..length].to_vec() };
            if segment.opens {
                let _ = opening.send(packet);
            } else {
                self.forward(packet);
            }
        }
    }

    fn open(&self, packet: Packet) {
        let pids = self.network().as_ref().map(|network| network.pids.clone()).unwrap_or_default();
        if pids.is_empty() {
            return;
        }
        let sender = packet.segment.sender(&pids);
        if let Some(network) = self.network().as_mut() {
            let ports = (packet.segment.source, packet.segment.destination);
            match sender {
                Some(sender) => network.dialers.insert(ports, sender),
                None => network.dialers.remove(&ports),
            };
        }
        self.forward(packet);
    }

    fn forward(&self, packet: Packet) {
        let arrival = self.network().as_mut().and_then(|network| network.arrival(&packet));
        if let Some(arrival) = arrival {
            let _ = self.in_transit.send((arrival, packet.bytes));
        }
    }
}

/// Writes each packet to the device at its arrival time. Packets with equal times keep their order.
fn deliver(device: &Tun, arriving: &Receiver<(Instant, Vec<u8>)>) {
    let mut held = BinaryHeap::<Reverse<(Instant, u64, Vec<u8>)>>::new();
    for number in 0.. {
        let wait = held.peek().map_or(Duration::MAX, |Reverse((arrival, ..))| {
            arrival.saturating_duration_since(Instant::now())
        });
        match arriving.recv_timeout(wait) {
            Ok((arrival, bytes)) => held.push(Reverse((arrival, number, bytes))),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
        while held.peek().is_some_and(|Reverse((arrival, ..))| *arrival <= Instant::now())
            && let Some(Reverse((.., bytes))) = held.pop()
        {
            // A packet that the kernel rejects is lost, and TCP sends it again.
            let _ = device.send(&bytes);
        }
    }
}
