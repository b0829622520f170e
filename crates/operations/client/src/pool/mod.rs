//! Creates, runs and leaves fixed-term delegation pools.

mod collect;
mod contract;
mod create;
mod holder;
mod operator;
mod session;

pub use self::{
    collect::collect,
    contract::{Pool, Stage},
    create::create,
    session::{Payment, Session},
};
