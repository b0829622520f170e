//! Streams the JSON of a dump into a [`Reader`], one scalar at a time.
//!
//! A dump is a sequence of JSON values. Each value is an account, a map of accounts, an object with
//! the state root or with such a map, or an array with rows of a reth table.

use std::{
    cell::Cell,
    fmt,
    io::{self, BufRead, Read},
};

use alloy_primitives::Address;
use serde::de::{DeserializeSeed, Deserializer, Error, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{error::Category, value::RawValue};

use super::{
    DumpError,
    dump::{MAX_VALUE_BYTES, Members, Reader},
};

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";
/// Room for the quotes and the white space around a value.
const PADDING_BYTES: usize = 1024;
/// Maximum length of a saved JSON-RPC error in a message.
const MAX_QUOTED_CHARS: usize = 200;

/// Passes all values of a dump to `reader`. Returns whether a value names a next page.
pub(super) fn read_dump(mut input: impl BufRead, reader: Reader<'_>) -> Result<bool, DumpError> {
    if input.fill_buf().map_err(DumpError::Read)?.starts_with(BYTE_ORDER_MARK) {
        input.consume(BYTE_ORDER_MARK.len());
    }
    let (last, budget) = (Cell::new((1, 0)), Cell::new(usize::MAX));
    let mut json =
        serde_json::Deserializer::from_reader(Tracked { input, last: &last, budget: &budget });
    let mut stream =
        Stream { reader, last: &last, budget: &budget, failure: None, has_pages: false };
    // `end` fails at the first byte of another value, and does not consume that byte.
    while let Err(error) = json.end() {
        let result = match last.get() {
            _ if error.is_io() => Err(error),
            (_, b'{') => stream.expect(Shape::Top).deserialize(&mut json),
            (_, b'[') => stream.expect(Shape::Table).deserialize(&mut json),
            _ => Err(Error::custom(
                "this is no JSON object or array. Keep log output out of the dump, save it as \
                 UTF-8, and pipe a compressed dump through its decompressor",
            )),
        };
        result.map_err(|error| stream.explain(error))?;
    }
    Ok(stream.has_pages)
}

/// Tracks the line, which `serde_json` reports only in errors. `serde_json` reads single bytes, so
/// the last byte is the parser's position.
struct Tracked<'a, R> {
    input: R,
    /// The line and the value of the last byte.
    last: &'a Cell<(u64, u8)>,
    /// The bytes that the parser may still read; see [`Stream::bounded`].
    budget: &'a Cell<usize>,
}

impl<R: Read> Read for Tracked<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.input.read(buffer)?;
        self.budget.set(self.budget.get().checked_sub(length).ok_or(io::ErrorKind::FileTooLarge)?);
        for byte in &buffer[..length] {
            let (line, previous) = self.last.get();
            self.last.set((line + u64::from(previous == b'\n'), *byte));
        }
        Ok(length)
    }
}

struct Stream<'r, 'p> {
    reader: Reader<'r>,
    last: &'p Cell<(u64, u8)>,
    budget: &'p Cell<usize>,
    /// The reader's error, which a serde error cannot carry.
    failure: Option<DumpError>,
    has_pages: bool,
}

impl<'r, 'p> Stream<'r, 'p> {
    fn line(&self) -> u64 {
        self.last.get().0
    }

    fn expect<'a>(&'a mut self, shape: Shape<'a>) -> Expected<'a, 'r, 'p> {
        Expected(self, shape)
    }

    /// Limits a read that `serde_json` buffers, so that a damaged dump cannot exhaust the memory.
    fn bounded<T>(&self, read: impl FnOnce() -> T) -> T {
        self.budget.set(MAX_VALUE_BYTES + PADDING_BYTES);
        let value = read();
        self.budget.set(usize::MAX);
        value
    }

    /// Calls the reader, and stops the parser if the reader fails.
    fn call<T, E: Error>(
        &mut self,
        call: impl FnOnce(&mut Reader<'r>) -> Result<T, DumpError>,
    ) -> Result<T, E> {
        call(&mut self.reader).map_err(|failure| {
            self.failure = Some(failure);
            E::custom("the reader has failed")
        })
    }

    fn explain(&mut self, error: serde_json::Error) -> DumpError {
        let problem = match error.classify() {
            Category::Io if error.io_error_kind() == Some(io::ErrorKind::FileTooLarge) => {
                format!("a value is longer than {MAX_VALUE_BYTES} bytes")
            }
            Category::Io => return DumpError::Read(error.into()),
            Category::Eof => {
                "the dump ends in the middle of an entry; make or copy it again".into()
            }
            Category::Syntax | Category::Data => error.to_string(),
        };
        let position = format!(" at line {} column {}", error.line(), error.column());
        // After an error, the parser reads on to the next token. Column 0 is a line break.
        let line = match error.is_syntax() {
            true => error.line() as u64 - u64::from(error.column() == 0),
            false => self.line(),
        };
        let failure = self.failure.take();
        failure.unwrap_or_else(|| DumpError::at(line, problem.trim_end_matches(&position)))
    }

    /// Reads the account that has this name in a map of accounts.
    fn account<'de, A: MapAccess<'de>>(&mut self, map: &mut A, name: &str) -> Result<(), A::Error> {
        let (line, mut members) = (self.line(), Members::named(name).map_err(Error::custom)?);
        map.next_value_seed(self.expect(Shape::Members(&mut members)))?;
        self.call(|reader| reader.account(line, members))
    }

    /// Fails if the member `error` of a JSON-RPC response has a value.
    fn rpc_error<'de, A: MapAccess<'de>>(&self, map: &mut A) -> Result<(), A::Error> {
        let Some(error) = self.bounded(|| map.next_value::<Option<Box<RawValue>>>())? else {
            return Ok(());
        };
        let printable = error.get().chars().filter(|c| c.is_ascii_graphic() || *c == ' ');
        let quoted: String = printable.take(MAX_QUOTED_CHARS).collect();
        Err(Error::custom(format!(
            "this is a saved JSON-RPC error, not a dump: {quoted}; dump the state with `geth \
             snapshot dump`"
        )))
    }

    /// Reads the value of an account's member `name`.
    fn member<'de, A: MapAccess<'de>>(
        &mut self,
        map: &mut A,
        name: &str,
        members: &mut Members,
    ) -> Result<(), A::Error> {
        match name {
            "storage" => map.next_value_seed(self.expect(Shape::Storage(members))),
            "LegacyAnalyzed" | "Eip7702" => {
                map.next_value_seed(self.expect(Shape::Members(members)))
            }
            _ => match Members::setter(name) {
                Some(setter) => match self.bounded(|| map.next_value::<Option<Box<RawValue>>>())? {
                    Some(value) => {
                        let (line, set) = (self.line(), members.set(name, setter, text(&value)));
                        self.call(|_| set.map_err(|problem| DumpError::at(line, problem)))
                    }
                    None => Ok(()),
                },
                None => map.next_value().map(|IgnoredAny| ()),
            },
        }
    }
}

/// Returns a string or a number as text. `serde_json` would round a number above 2^64.
fn text(value: &RawValue) -> &str {
    value.get().trim_matches('"')
}

/// The kinds of objects and arrays in a dump.
enum Shape<'a> {
    /// An account, accounts by address, or an object with `root`, `accounts`, `alloc` or `result`.
    Top,
    /// Accounts by address.
    Accounts,
    Members(&'a mut Members),
    Storage(&'a mut Members),
    /// The rows of a reth table.
    Table,
    /// `[KEY, VALUE]`.
    Row,
}

/// The visitor of the next value.
struct Expected<'a, 'r, 'p>(&'a mut Stream<'r, 'p>, Shape<'a>);

impl<'de> DeserializeSeed<'de> for Expected<'_, '_, '_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        match self.1 {
            Shape::Top => json.deserialize_any(self),
            Shape::Accounts => json.deserialize_map(self),
            Shape::Members(_) | Shape::Storage(_) => json.deserialize_option(self),
            Shape::Table | Shape::Row => json.deserialize_seq(self),
        }
    }
}

impl<'de> Visitor<'de> for Expected<'_, '_, '_> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self.1 {
            Shape::Table | Shape::Row => {
                "a row of a reth table; turn an array of accounts into lines with `jq -c '.[]'`"
            }
            _ => "an object",
        })
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        Err(E::custom(
            "this is a saved JSON-RPC response without a result, as reth gives: see \"State dumps\" \
             in docs/spec/formats.md",
        ))
    }

    fn visit_str<E: Error>(self, _: &str) -> Result<(), E> {
        Err(E::custom(
            "the result of this JSON-RPC response is text, as from `anvil_dumpState`: use `anvil \
             --dump-state`",
        ))
    }

    fn visit_none<E: Error>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_some<D: Deserializer<'de>>(self, json: D) -> Result<(), D::Error> {
        json.deserialize_map(self)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<(), A::Error> {
        let Self(stream, mut shape) = self;
        let (start, mut top, mut is_genesis) = (stream.line(), Members::default(), false);
        while let Some(name) = stream.bounded(|| map.next_key::<String>())? {
            let line = stream.line();
            match (&mut shape, name.as_str()) {
                (Shape::Members(members), _) => stream.member(&mut map, &name, members)?,
                (Shape::Storage(members), _) => {
                    members.has_storage = true;
                    let value: Box<RawValue> = stream.bounded(|| map.next_value())?;
                    stream.call(|reader| reader.slots.push(line, &name, text(&value)))?;
                }
                (Shape::Accounts, _) => stream.account(&mut map, &name)?,
                (_, name) if name.parse::<Address>().is_ok() => stream.account(&mut map, name)?,
                (_, "alloc") => {
                    is_genesis = true;
                    map.next_value_seed(stream.expect(Shape::Accounts))?;
                }
                (_, "next") => {
                    stream.has_pages |= map.next_value::<Option<IgnoredAny>>()?.is_some()
                }
                (_, "error") => stream.rpc_error(&mut map)?,
                (_, "accounts") => {
                    stream.call(|reader| reader.check_root(start, &top))?;
                    map.next_value_seed(stream.expect(Shape::Accounts))?;
                }
                // The response of `debug_dumpBlock` or `debug_accountRange`.
                (_, "result") => map.next_value_seed(stream.expect(Shape::Top))?,
                _ => stream.member(&mut map, &name, &mut top)?,
            }
        }
        match shape {
            // The `nonce` of a genesis does not belong to an account.
            Shape::Top if !is_genesis => stream.call(|reader| reader.top_object(start, top)),
            _ => Ok(()),
        }
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        let Self(stream, shape) = self;
        if matches!(shape, Shape::Table) {
            while items.next_element_seed(stream.expect(Shape::Row))?.is_some() {}
            return Ok(());
        }
        let (line, mut members) = (stream.line(), Members::default());
        let key = stream.bounded(|| items.next_element::<Box<RawValue>>())?;
        let key = key.and_then(|key| text(&key).parse().ok());
        let key = key.ok_or_else(|| Error::custom("the key of a row is not a hash of 32 bytes"))?;
        items.next_element_seed(stream.expect(Shape::Members(&mut members)))?;
        stream.call(|reader| reader.reth_row(line, key, members))
    }
}
