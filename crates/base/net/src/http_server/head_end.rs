//! Detects bytes that a client sent behind the headers of its WebSocket handshake.
//!
//! hyper hands such bytes to the WebSocket directly, so they would bypass the [gate](crate::http_server::message_gate). hyper reads
//! only while it has no complete head, so the end of the head is always in the last read. If that read has no empty
//! line before its end, nothing follows the head.

/// The last two bytes that were read, because an empty line may begin there.
#[derive(Debug, Default)]
pub(crate) struct HeadEnd([u8; 2]);

impl HeadEnd {
    /// Notes a read. Returns whether an HTTP head that ends in it ends with its last byte.
    pub(crate) fn note(&mut self, read: &[u8]) -> bool {
        let before = |index: usize, back: usize| match index.checked_sub(back) {
            Some(at) => read[at],
            None => self.0[2 + index - back],
        };
        let ends_empty_line =
            |index| before(index, 1) == b'\n' || [before(index, 2), before(index, 1)] == *b"\n\r";
        let is_exact = read
            .strip_suffix(b"\n")
            .is_some_and(|lines| !memchr::memchr_iter(b'\n', lines).any(ends_empty_line));
        self.0 = [before(read.len(), 2), before(read.len(), 1)];
        is_exact
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_behind_a_head_are_found_wherever_the_reads_are_cut() {
        for head in ["GET / HTTP/1.1\r\nhost: x\r\n\r\n", "GET / HTTP/1.1\nhost: x\n\n"] {
            for behind in ["", "x", "\n", "x\r\n\r\n"] {
                let bytes = [head, behind].concat().into_bytes();
                for cut in 0..head.len() {
                    let mut end = HeadEnd::default();
                    end.note(&bytes[..cut]);
                    assert_eq!(end.note(&bytes[cut..]), behind.is_empty(), "{behind:?} {cut}");
                }
            }
        }
    }
}
