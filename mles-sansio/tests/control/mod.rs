//! Send rates, blocks and the operator's lists (spec: A8, A9).

mod blocks;
mod harness;
mod rates;
