//! A pull parser for a sequence of JSON values, with constant memory and line numbers.
//!
//! `serde_json` cannot limit the length of a string, and tells the line only of a syntax error.

use std::io::BufRead;

use super::{DumpError, record::MAX_CODE_BYTES};

/// Maximum length of a string or number: the longest code in hexadecimal.
const MAX_TOKEN_BYTES: usize = 2 + 2 * MAX_CODE_BYTES;
/// Maximum nesting of objects and arrays.
const MAX_DEPTH: usize = 128;
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

pub(super) struct Json<R> {
    input: R,
    line: u64,
    depth: usize,
    token: Vec<u8>,
}

impl<R: BufRead> Json<R> {
    pub(super) fn new(mut input: R) -> Result<Self, DumpError> {
        if input.fill_buf().map_err(DumpError::Read)?.starts_with(BYTE_ORDER_MARK) {
            input.consume(BYTE_ORDER_MARK.len());
        }
        Ok(Self { input, line: 1, depth: 0, token: Vec::new() })
    }

    pub(super) const fn line(&self) -> u64 {
        self.line
    }

    /// Returns an error at the current line.
    pub(super) fn error(&self, problem: impl Into<String>) -> DumpError {
        DumpError::at(self.line, problem)
    }

    /// Skips white space, and returns the next byte or `None` at the end of the input.
    pub(super) fn peek(&mut self) -> Result<Option<u8>, DumpError> {
        loop {
            match self.input.fill_buf().map_err(DumpError::Read)?.first() {
                Some(b'\n') => self.line += 1,
                Some(b' ' | b'\t' | b'\r') => {}
                next => return Ok(next.copied()),
            }
            self.input.consume(1);
        }
    }

    /// Reads an object. `member` gets each name, and must read its value.
    pub(super) fn object(
        &mut self,
        mut member: impl FnMut(&mut Self, &str) -> Result<(), DumpError>,
    ) -> Result<(), DumpError> {
        let mut name = String::new();
        self.items(*b"{}", |json| {
            json.scalar()?.clone_into(&mut name);
            json.expect(b':')?;
            member(json, &name)
        })
    }

    /// Reads an array. `item` must read one value.
    pub(super) fn array(
        &mut self,
        item: impl FnMut(&mut Self) -> Result<(), DumpError>,
    ) -> Result<(), DumpError> {
        self.items(*b"[]", item)
    }

    /// Reads any value and drops it.
    pub(super) fn skip(&mut self) -> Result<(), DumpError> {
        match self.peek()? {
            Some(b'{') => self.object(|json, _| json.skip()),
            Some(b'[') => self.array(Self::skip),
            _ => self.scalar().map(drop),
        }
    }

    /// Reads `null` if that is the next value.
    pub(super) fn null(&mut self) -> Result<bool, DumpError> {
        match self.peek()? {
            Some(b'n') if self.scalar()? == "null" => Ok(true),
            Some(b'n') => Err(self.error("expected a value")),
            _ => Ok(false),
        }
    }

    /// Reads a scalar with `parse`. For the error, `what` names the value and `kind` its type.
    pub(super) fn parse<T>(
        &mut self,
        what: &str,
        kind: &str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<T, DumpError> {
        parse(self.scalar()?).ok_or_else(|| self.error(format!("{what} is not {kind}")))
    }

    /// Reads a string, a number or a literal as text. Escapes stay as they are, because no value
    /// that is used has any.
    fn scalar(&mut self) -> Result<&str, DumpError> {
        self.token.clear();
        if self.accept(b'"')? {
            let mut is_escaped = false;
            let next = self.take_while(|byte| {
                let is_inside = byte != b'\n' && (is_escaped || byte != b'"');
                is_escaped = !is_escaped && byte == b'\\';
                is_inside
            })?;
            if next == b'\n' {
                return Err(self.error("the line ends in the middle of a string"));
            }
            self.input.consume(1);
        } else {
            self.take_while(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(&byte))?;
            if self.token.is_empty() {
                return Err(self.unexpected("a string or a number"));
            }
        }
        str::from_utf8(&self.token).map_err(|_| self.error("a string is not UTF-8"))
    }

    pub(super) fn expect(&mut self, byte: u8) -> Result<(), DumpError> {
        match self.accept(byte)? {
            true => Ok(()),
            false => Err(self.unexpected(&format!("`{}`", char::from(byte)))),
        }
    }

    fn accept(&mut self, byte: u8) -> Result<bool, DumpError> {
        let is_next = self.peek()? == Some(byte);
        self.input.consume(usize::from(is_next));
        Ok(is_next)
    }

    fn items(
        &mut self,
        [open, close]: [u8; 2],
        mut item: impl FnMut(&mut Self) -> Result<(), DumpError>,
    ) -> Result<(), DumpError> {
        self.expect(open)?;
        self.depth += 1;
        if self.depth > MAX_DEPTH {
            return Err(self.error(format!("the JSON is nested deeper than {MAX_DEPTH} levels")));
        }
        if self.peek()? != Some(close) {
            item(self)?;
            while self.accept(b',')? {
                item(self)?;
            }
        }
        self.depth -= 1;
        self.expect(close)
    }

    /// Appends bytes to the token, and returns the byte after them. A token is always followed by
    /// more input, at least a bracket.
    fn take_while(&mut self, mut is_inside: impl FnMut(u8) -> bool) -> Result<u8, DumpError> {
        loop {
            let buffer = self.input.fill_buf().map_err(DumpError::Read)?;
            let length = buffer.iter().position(|byte| !is_inside(*byte)).unwrap_or(buffer.len());
            let next = buffer.get(length).copied();
            self.token.extend_from_slice(&buffer[..length]);
            self.input.consume(length);
            if self.token.len() > MAX_TOKEN_BYTES {
                return Err(self.error(format!("a value is longer than {MAX_TOKEN_BYTES} bytes")));
            }
            match next {
                None if length > 0 => {}
                None => return Err(self.unexpected("the rest of a value")),
                Some(next) => return Ok(next),
            }
        }
    }

    fn unexpected(&mut self, wanted: &str) -> DumpError {
        match self.peek() {
            Ok(Some(byte)) => {
                self.error(format!("expected {wanted}, found `{}`", byte.escape_ascii()))
            }
            Ok(None) => {
                self.error("the dump ends in the middle of an entry; make or copy it again")
            }
            Err(error) => error,
        }
    }
}
