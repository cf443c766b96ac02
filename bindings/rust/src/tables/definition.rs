//! The traits that declare a table service, and the structs that offer it to the library.

use super::call::{self, argument, Answer, Context, Transaction};
use super::table::TableType;
use super::{findings, sys, traceback};
use crate::service::program::TABLES;
use crate::service::{Purpose, ServiceType, Value, Writer};
use std::any::TypeId;
use std::ffi::{CStr, CString};
use std::mem::size_of;
use std::os::raw::{c_char, c_void};
use std::ptr::null;
use std::sync::{Mutex, PoisonError};

pub type TimerHook<S> = Option<fn(&mut S, &mut Context, &str) -> Answer>;
pub type SessionHook<S> = Option<fn(&mut S, &mut Context) -> Answer>;

/// The id, options and hooks of a struct that [`table_service!`](crate::table_service) declares.
pub trait TableService: Declared + 'static {
    /// Such as "org.example.seats". Its last part names the default service.
    const ID: &'static str;
    /// The deadline of each command, query and hook.
    const TIMEOUT_MS: u32 = 2000;
    const ON_TIMER: TimerHook<Self> = None;
    const ON_SESSION_START: SessionHook<Self> = None;
    const ON_SESSION_END: SessionHook<Self> = None;
}

/// Implemented by [`table_service!`](crate::table_service).
pub trait Declared: Sized {
    fn doc() -> String;
    fn tables() -> Vec<TableType>;
    fn index_declarations() -> Vec<String>;
    fn methods() -> Vec<Method<Self>>;
    fn name_of_task(function: TypeId) -> Option<&'static str>;
    /// Each call gets a new value.
    fn bind(transaction: &Transaction, types: &'static [TableType]) -> Self;
    fn check_tables(&self) -> Answer;
}

/// A declaration and its code.
pub type Method<S> = (String, fn(&mut S, &mut Context, &[Value]) -> Answer<Writer>);

fn hooks<S: TableService>() -> impl Iterator<Item = Method<S>> {
    fn nil(answer: Option<Answer>) -> Answer<Writer> {
        answer.transpose().map(|_| Writer::of(&(), Purpose::Call))
    }
    let all: [(bool, Method<S>); 3] = [
        (
            S::ON_TIMER.is_some(),
            ("timer".into(), |service, context, given| {
                let name: String = argument("name", given.first(), None)?;
                nil(S::ON_TIMER.map(|hook| hook(service, context, &name)))
            }),
        ),
        (
            S::ON_SESSION_START.is_some(),
            ("session_start".into(), |service, context, _| {
                nil(S::ON_SESSION_START.map(|hook| hook(service, context)))
            }),
        ),
        (
            S::ON_SESSION_END.is_some(),
            ("session_end".into(), |service, context, _| {
                nil(S::ON_SESSION_END.map(|hook| hook(service, context)))
            }),
        ),
    ];
    all.into_iter().filter_map(|(is_set, hook)| is_set.then(|| hook))
}

/// The `context` of a service.
struct Code<S> {
    tables: Vec<TableType>,
    methods: Vec<Method<S>>,
}

unsafe extern "C" fn run<S: TableService>(txn: *mut sys::Txn) -> i32 {
    let code = &*(*txn).context.cast::<Code<S>>();
    let (_, method) = code.methods[(*txn).method as usize];
    call::run(txn, code.tables.len(), &|context, given| {
        let mut service = S::bind(&context.transaction, &code.tables);
        let result = method(&mut service, context, given)?;
        service.check_tables()?;
        Ok(result)
    })
}

unsafe extern "C" fn extension<S: TableService>(
    _: *mut c_void,
    name: *const c_char,
) -> *const sys::TableService {
    match CStr::from_ptr(name).to_bytes() {
        sys::EXTENSION => &offer::<S>().service,
        _ => null(),
    }
}

/// Never freed or changed, because an abandoned worker thread may outlive its server.
struct Offer {
    sm_type: sys::SmType,
    service: sys::TableService,
}

unsafe impl Sync for Offer {}

fn leak(text: &str) -> *const c_char {
    CString::new(text).expect("a declaration contains a NUL byte").into_raw()
}

fn new_offer<S: TableService>() -> Offer {
    traceback::record_panics();
    findings::take();
    let types = S::tables();
    let methods: Vec<_> = S::methods().into_iter().chain(hooks()).collect();
    let warnings = findings::take().warnings;
    let declarations = methods.iter().map(|(text, _)| leak(text)).chain([null()]);
    let entries = declarations.map(|declaration| sys::TableMethod { declaration, run: run::<S> });
    let indexes = S::index_declarations().into_iter().map(|text| leak(&text));
    let tables: Vec<_> =
        types.iter().map(|it| leak(&it.declaration)).chain(indexes).chain([null()]).collect();
    let service = sys::TableService {
        struct_size: size_of::<sys::TableService>() as u32,
        timeout_ms: S::TIMEOUT_MS,
        tables: tables.leak().as_ptr(),
        methods: entries.collect::<Vec<_>>().leak().as_ptr(),
        context: Box::into_raw(Box::new(Code { tables: types, methods })).cast(),
        doc: leak(&S::doc()),
        flags: sys::QUERY_ON_CALLER,
        warnings: leak(&Vec::from_iter(warnings).join("\n")),
    };
    let sm_type = sys::SmType {
        struct_size: size_of::<sys::SmType>() as u32,
        flags: TABLES,
        id: leak(S::ID),
        versions: [1; 4],
        functions: [null(); 11],
        extension: extension::<S>,
    };
    Offer { sm_type, service }
}

fn offer<S: TableService>() -> &'static Offer {
    static OFFERS: Mutex<Vec<(TypeId, &'static Offer)>> = Mutex::new(Vec::new());
    let mut offers = OFFERS.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((_, known)) = offers.iter().find(|(id, _)| *id == TypeId::of::<S>()) {
        return known;
    }
    let made = Box::leak(Box::new(new_offer::<S>()));
    offers.push((TypeId::of::<S>(), made));
    made
}

pub(super) fn sm_type<S: TableService>() -> *const c_void {
    (&offer::<S>().sm_type as *const sys::SmType).cast()
}

pub fn service_type<S: TableService>() -> ServiceType {
    ServiceType::with_tables(S::ID, sm_type::<S>())
}
