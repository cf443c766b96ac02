//! Lets a macro use a trait that a type may lack. `(&Probe::<T>::NEW).equality()` finds the method
//! of `Probe` if its bounds hold, and otherwise that of `&Probe`.

use super::table::{KeyOrder, Table};
use crate::service::{Data, Purpose};
use std::fmt::Debug;
use std::marker::PhantomData;

pub struct Probe<T>(PhantomData<T>);

impl<T> Probe<T> {
    pub const NEW: Self = Probe(PhantomData);
}

pub type Equality<T> = Option<fn(&T, &T) -> bool>;

pub trait HasEquality<T> {
    fn equality(&self) -> Equality<T>;
}

impl<T: PartialEq> HasEquality<T> for Probe<T> {
    fn equality(&self) -> Equality<T> {
        Some(T::eq)
    }
}

/// Gives the text of `{:#?}`.
pub type Printer<T> = Option<fn(&T) -> String>;

pub trait HasPrinter<T> {
    fn printer(&self) -> Printer<T>;
}

impl<T: Debug> HasPrinter<T> for Probe<T> {
    fn printer(&self) -> Printer<T> {
        Some(|value| format!("{value:#?}"))
    }
}

pub trait HasKeyOrder {
    fn key_order(&self) -> KeyOrder;
}

impl<K: Data + Ord, V> HasKeyOrder for Probe<Table<K, V>> {
    fn key_order(&self) -> KeyOrder {
        |a, b| Some(K::read(a, Purpose::Call)?.cmp(&K::read(b, Purpose::Call)?))
    }
}

pub trait LacksTrait<T> {
    fn equality(&self) -> Equality<T> {
        None
    }
    fn printer(&self) -> Printer<T> {
        None
    }
    fn key_order(&self) -> KeyOrder {
        |_, _| None
    }
}

impl<T> LacksTrait<T> for &Probe<T> {}
