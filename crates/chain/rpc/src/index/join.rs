//! A leapfrog join of a query's clauses over the groups on disk.
//!
//! Each clause in turn seeks the first remaining group that has one of its terms, and the groups
//! before that one are dropped. A rare term therefore carries the common terms past all the groups
//! that it does not occur in.

use std::ops::Range;

use fjall::Slice;

use crate::index::{
    disk::DiskSnapshot,
    error::IndexError,
    postings,
    postings::Position,
    query::{Order, Query, Term},
};

/// A term with the group and postings of its last seek.
struct Cursor {
    term: Term,
    found: Option<(u64, Slice)>,
}

pub(crate) struct Join {
    /// A term leaves its clause when no remaining group has it.
    clauses: Vec<Vec<Cursor>>,
    /// The groups that remain.
    groups: Range<u64>,
    order: Order,
}

impl Join {
    /// Prepares a join over the groups that overlap `blocks`, all of which must be on disk.
    pub(crate) fn new(
        disk: &DiskSnapshot,
        query: &Query,
        blocks: &Range<u64>,
        order: Order,
    ) -> Result<Self, IndexError> {
        let last = disk.group(&(blocks.end - 1..u64::MAX), Order::Ascending)?;
        let last = last.ok_or(IndexError::Damaged("a group is missing"))?.last;
        let cursors =
            |terms: &Vec<Term>| terms.iter().map(|&term| Cursor { term, found: None }).collect();
        let clauses = query.clauses.iter().map(cursors).collect();
        Ok(Self { clauses, groups: blocks.start..last + 1, order })
    }

    /// Moves past at least one group. Returns a group that it passed with that group's matches. The
    /// other passed groups have none. Returns `None` if no remaining group has a match.
    pub(crate) fn step(
        &mut self,
        disk: &DiskSnapshot,
    ) -> Result<Option<(u64, Vec<Position>)>, IndexError> {
        let mut first_reached = None;
        for clause in &mut self.clauses {
            let Some(group) = seek(clause, disk, &self.groups, self.order)? else {
                return Ok(None);
            };
            self.order.skip_to(&mut self.groups, group);
            let first = *first_reached.get_or_insert(group);
            if first != group {
                return Ok(Some((first, Vec::new())));
            }
        }
        let Some(group) = first_reached else { return Ok(None) };
        self.order.skip_past(&mut self.groups, group);
        let lists = self.clauses.iter().map(|clause| {
            let mut positions = Vec::new();
            let found = clause.iter().filter_map(|cursor| cursor.found.as_ref());
            for (_, bytes) in found.filter(|(at, _)| *at == group) {
                postings::decode(group, bytes, &mut positions)?;
            }
            Ok::<_, IndexError>(positions)
        });
        Ok(Some((group, postings::intersect(lists)?)))
    }
}

/// Returns the first of `groups` that has a term of the clause.
fn seek(
    clause: &mut Vec<Cursor>,
    disk: &DiskSnapshot,
    groups: &Range<u64>,
    order: Order,
) -> Result<Option<u64>, IndexError> {
    for cursor in clause.iter_mut() {
        if cursor.found.as_ref().is_none_or(|(group, _)| !groups.contains(group)) {
            cursor.found = disk.postings(cursor.term, groups, order)?;
        }
    }
    clause.retain(|cursor| cursor.found.is_some());
    let reached = clause.iter().filter_map(|cursor| cursor.found.as_ref()).map(|(group, _)| *group);
    Ok(match order {
        Order::Ascending => reached.min(),
        Order::Descending => reached.max(),
    })
}
