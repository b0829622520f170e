//! Finds the validator that a TCP packet belongs to. All validators have the same IP address.

use std::fs;

/// The fields of a TCP header that identify a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Segment {
    pub(super) source: u16,
    pub(super) destination: u16,
    /// Whether this is the first packet of a connection: SYN without ACK.
    pub(super) opens: bool,
}

impl Segment {
    /// Returns `None` unless the packet is TCP over IPv4.
    pub(super) fn parse(packet: &[u8]) -> Option<Self> {
        const TCP: u8 = 6;
        const SYN: u8 = 0x02;
        const ACK: u8 = 0x10;
        let (first, protocol) = (*packet.first()?, *packet.get(9)?);
        let header: &[u8; 14] = packet.get(usize::from(first & 0xf) * 4..)?.first_chunk()?;
        (first >> 4 == 4 && protocol == TCP).then_some(Self {
            source: u16::from_be_bytes([header[0], header[1]]),
            destination: u16::from_be_bytes([header[2], header[3]]),
            opens: header[13] & (SYN | ACK) == SYN,
        })
    }

    /// Returns the index of the process that holds the sending socket. This takes milliseconds.
    pub(super) fn sender(self, pids: &[u32]) -> Option<usize> {
        let ports = format!(":{:04X} 0100007F:{:04X} ", self.source, self.destination);
        let table = fs::read_to_string("/proc/net/tcp").ok()?;
        let inode = table.lines().find(|line| line.contains(&ports))?.split_whitespace().nth(9)?;
        let socket = format!("socket:[{inode}]");
        pids.iter().position(|pid| {
            let files = fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten();
            files.filter_map(|file| fs::read_link(file.path()).ok()).any(|it| it == *socket)
        })
    }
}

#[cfg(test)]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn the_process_that_opened_a_connection_is_found() {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let client = TcpStream::connect(server.local_addr().unwrap()).unwrap();
        let mut packet = [0; 40];
        (packet[0], packet[9], packet[33]) = (0x45, 6, 0x02);
        packet[20..22].copy_from_slice(&client.local_addr().unwrap().port().to_be_bytes());
        packet[22..24].copy_from_slice(&server.local_addr().unwrap().port().to_be_bytes());
        let segment = Segment::parse(&packet).unwrap();
        assert!(segment.opens);
        assert_eq!(segment.sender(&[0, std::process::id()]), Some(1));
        assert_eq!(Segment::parse(&packet[..30]), None);
    }
}
