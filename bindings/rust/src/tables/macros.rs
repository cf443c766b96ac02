//! The declarations of table services and of their types.

/// Declares structs, newtypes and enums for the tables and methods of table services.
///
/// ```text
/// raftcs::data! {
///     struct Account { holder was owner: String, credits: i64 = 0 }   // a former name; a default
///     struct AccountId(u64);                                          // stored as its u64
///     enum State { Open, Sold as "sold" }                             // stored as strings
///     enum Level { Low = 1, High = 2 }                                // stored as integers
/// }
/// ```
#[macro_export]
macro_rules! data {
    (@line doc = $line:expr) => { Some($line) };
    (@line $($other:tt)*) => { None };
    (@doc $([$($attribute:tt)*])*) => {
        $crate::tables::internal::doc_text(&[$($crate::data!(@line $($attribute)*)),*])
    };
    (@default) => { None };
    (@default $value:expr) => { Some((|| $value, stringify!($value))) };
    (@probe $type:ty, $method:ident) => {{
        #[allow(unused_imports)]
        use $crate::tables::internal::{
            HasEquality as _, HasKeyOrder as _, HasPrinter as _, LacksTrait as _
        };
        (&$crate::tables::internal::Probe::<$type>::NEW).$method()
    }};
    (@choice $variant:ident) => { $crate::methods!(@name $variant) };
    (@choice $variant:ident $text:literal) => { $text };
    (@impl [$($generic:tt)*] $type:ty, |$depth:pat_param| $declare:expr,
        |$this:pat_param, $out:ident| $write:expr, |$value:ident| $read:expr) => {
        impl<$($generic)*> $crate::service::Data for $type {
            fn kind() -> $crate::service::Kind {
                $crate::tables::internal::needs_tables::<Self>()
            }
            fn add_layout(_: &mut $crate::tables::internal::Layout) {
                $crate::tables::internal::needs_tables::<Self>()
            }
            fn declare($depth: usize) -> String {
                $declare
            }
            fn write(&self, $out: &mut $crate::service::Writer) {
                let $this = self;
                $write
            }
            fn read($value: &$crate::service::Value, _: $crate::service::Purpose) -> Option<Self> {
                $read
            }
        }
    };
    (@read $type:ty, $value:ident) => {
        <$type as $crate::service::Data>::read($value, $crate::service::Purpose::Call)
    };
    () => {};
    ($(#[$meta:meta])* $vis:vis struct $name:ident {
        $($(#[$($attribute:tt)*])* $field_vis:vis $field:ident $(was $former:ident)*: $type:ty
            $(= $default:expr)?),+ $(,)?
    } $($rest:tt)*) => {
        $(#[$meta])* $vis struct $name { $($(#[$($attribute)*])* $field_vis $field: $type),+ }

        $crate::data! { @impl [] $name,
            |depth| $crate::service::declare_record::<Self>(depth, |depth| vec![$(
                $crate::tables::internal::field::<$type>(
                    &[$crate::methods!(@name $field) $(, $crate::methods!(@name $former))*],
                    $crate::data!(@default $($default)?),
                    &$crate::data!(@doc $([$($attribute)*])*),
                    depth,
                )
            ),+]),
            |this, out| out.record(&[$(($crate::methods!(@name $field), &this.$field)),+]),
            |value| {
                let mut fields = $crate::tables::internal::FieldReader::new(value)?;
                Some($name {$(
                    $field: fields.read::<$type>(
                        &[$crate::methods!(@name $field) $(, $crate::methods!(@name $former))*],
                        $crate::data!(@default $($default)?),
                    )?
                ),+})
            }
        }
        $crate::data! { $($rest)* }
    };
    ($(#[$meta:meta])* $vis:vis struct $name:ident($inner_vis:vis $type:ty); $($rest:tt)*) => {
        $(#[$meta])* $vis struct $name($inner_vis $type);

        $crate::data! { @impl [] $name,
            |depth| <$type as $crate::service::Data>::declare(depth),
            |this, out| $crate::service::Data::write(&this.0, out),
            |value| $crate::data!(@read $type, value).map($name)
        }
        $crate::data! { $($rest)* }
    };
    ($(#[$meta:meta])* $vis:vis enum $name:ident {
        $($(#[$variant_meta:meta])* $variant:ident $(as $text:literal)?),+ $(,)?
    } $($rest:tt)*) => {
        $(#[$meta])* $vis enum $name { $($(#[$variant_meta])* $variant),+ }

        $crate::data! { @impl [] $name,
            |_| format!("enum[{}]", [$(
                $crate::tables::internal::quoted($crate::data!(@choice $variant $($text)?))
            ),+].join(", ")),
            |this, out| $crate::service::Data::write(&String::from(match this {
                $($name::$variant => $crate::data!(@choice $variant $($text)?)),+
            }), out),
            |value| match $crate::data!(@read String, value)? {
                $(text if text == $crate::data!(@choice $variant $($text)?) => {
                    Some($name::$variant)
                })+
                _ => None,
            }
        }
        $crate::data! { $($rest)* }
    };
    ($(#[$meta:meta])* $vis:vis enum $name:ident {
        $($(#[$variant_meta:meta])* $variant:ident = $number:expr),+ $(,)?
    } $($rest:tt)*) => {
        $(#[$meta])* $vis enum $name { $($(#[$variant_meta])* $variant = $number),+ }

        $crate::data! { @impl [] $name,
            |_| format!("enum{:?}<{}>", [$($name::$variant as i64),+], [$(
                format!("\"{}\": {}", stringify!($variant), $name::$variant as i64)
            ),+].join(", ")),
            |this, out| $crate::service::Data::write(&match this {
                $($name::$variant => $name::$variant as i64),+
            }, out),
            |value| match $crate::data!(@read i64, value)? {
                $(number if number == $name::$variant as i64 => Some($name::$variant),)+
                _ => None,
            }
        }
        $crate::data! { $($rest)* }
    };
}

/// Lets table services use types that implement `Serialize` and `Deserialize`. The types of their
/// fields need not be listed. Former names of fields, at any depth, follow a type in braces.
///
/// ```text
/// raftcs::serde_data!(Transfer, Account { Account::holder was owner });
/// ```
#[cfg(feature = "serde")]
#[macro_export]
macro_rules! serde_data {
    ($(
        $type:ty $({ $($record:ident::$field:ident $(was $former:ident)+),* $(,)? })?
    ),+ $(,)?) => {$(
        $crate::data! { @impl [] $type,
            |_| $crate::tables::internal::trace::<Self>(&[$($($((
                stringify!($record), $crate::methods!(@name $field), $crate::methods!(@name $former)
            ),)+)*)?], $crate::data!(@probe $type, printer)),
            |this, out| $crate::tables::internal::write_serde(this,
                $crate::data!(@probe $type, equality), $crate::data!(@probe $type, printer), out),
            |value| $crate::tables::internal::read_serde(value)
        }
    )+};
}

/// Declares the tables and methods of a service, and a client for it.
///
/// ```text
/// raftcs::table_service! {
///     pub struct Bank { accounts: Table<String, Account> }
///     pub client BankClient;
///     command open(name: String, cents: i64 = 0) -> ();  // fn open(&mut self, &mut Context, ...)
///     query total() -> i64;                              // fn total(&self, &Context)
/// }
/// ```
///
/// Each method returns an [`Answer`](crate::tables::Answer), or any `Result` whose error converts
/// to `Box<dyn Error>`. Doc comments become part of the service's description. A `subscription` is
/// a `command` that a key with the role `read` may send.
///
/// `orders was sales: Table<u64, Order> [skip_unreadable]` declares a former name of a table, and
/// lets its scans pass over rows that hold an enum value which this code lacks.
///
/// Indexes follow their table, and become fields of the struct:
///
/// ```text
/// jobs: Table<u64, Job> { by_name: UniqueIndex("name"), by_state: Index("state", "due") }
/// ```
///
/// The function of a `shared_query` takes no `Context`, so watchers of an equal call share one run.
///
/// A `task` is a command that only timers can call, so the client lacks it. See
/// [`Context::schedule`](crate::tables::Context::schedule).
///
/// ```text
/// task release(seat: String) -> ();
/// task prune() -> (), every Duration::from_secs(3600);
/// ```
#[macro_export]
macro_rules! table_service {
    (@kind shared_query) => { "query" };
    (@kind $kind:ident) => { stringify!($kind) };
    (@if_task task { $($then:tt)* } else $otherwise:tt) => { $($then)* };
    (@if_task $kind:ident $then:tt else { $($otherwise:tt)* }) => { $($otherwise)* };
    (@period) => { ::std::option::Option::None };
    (@period $period:expr) => { Some($crate::tables::internal::whole_ms($period)) };
    (@run task $($rest:tt)*) => { $crate::table_service!(@run command $($rest)*) };
    (@run subscription $($rest:tt)*) => { $crate::table_service!(@run command $($rest)*) };
    (@run command $function:expr, $service:ident, $context:ident $(, $argument:expr)*) => {
        $function($service, $context $(, $argument)*)
    };
    (@run query $function:expr, $service:ident, $context:ident $(, $argument:expr)*) => {
        $function(&*$service, &*$context $(, $argument)*)
    };
    (@run shared_query $function:expr, $service:ident, $context:ident $(, $argument:expr)*) => {{
        $crate::tables::internal::ignore_caller($context);
        $function(&*$service $(, $argument)*)
    }};
    (
        $(#[$($attribute:tt)*])* $vis:vis struct $service:ident {
            $($(#[$table_meta:meta])* $table_vis:vis $table:ident $(was $former:ident)*:
                $table_type:ty $([$option:ident])? $({$(
                    $(#[$index_meta:meta])* $index_vis:vis $index:ident:
                        $index_kind:ident($($field:literal),+ $(,)?)
                ),+ $(,)?})?
            ),+ $(,)?
        }
        $client_vis:vis client $client:ident;
        $($(#[doc = $doc:expr])* $kind:ident $name:ident($(
            $(#[doc = $argument_doc:expr])* $argument:ident: $type:ty $(= $default:expr)?
        ),* $(,)?) -> $result:ty $(, every $period:expr)?;)*
    ) => {
        $(#[$($attribute)*])*
        $vis struct $service {$(
            $(#[$table_meta])* $table_vis $table: $table_type,
            $($(
                #[allow(dead_code)] // it may be only a constraint
                $(#[$index_meta])* $index_vis $index: $crate::index::$index_kind<$table_type>,
            )+)?
        )+}

        impl $crate::service::Servable for $service {
            fn service_type() -> $crate::service::ServiceType {
                $crate::tables::internal::service_type::<Self>()
            }
        }

        impl $crate::tables::internal::Declared for $service {
            fn doc() -> String {
                $crate::data!(@doc $([$($attribute)*])*)
            }
            fn tables() -> Vec<$crate::tables::internal::TableType> {
                vec![$(<$table_type as $crate::tables::internal::AnyTable>::declare(
                    $crate::methods!(@name $table), $crate::data!(@probe $table_type, key_order)
                ).with_options(
                    &[$($crate::methods!(@name $former)),*], &[$(stringify!($option))?]
                )$($(.with_index($crate::methods!(@name $index), &[$($field),+]))+)?),+]
            }
            fn index_declarations() -> Vec<String> {
                vec![$($($(
                    <$crate::index::$index_kind<$table_type>
                        as $crate::tables::internal::AnyIndex<$table_type>>::declare(
                        $crate::methods!(@name $index),
                        $crate::methods!(@name $table),
                        &[$($field),+],
                    ),
                )+)?)+]
            }
            fn bind(
                transaction: &$crate::tables::internal::Transaction,
                types: &'static [$crate::tables::internal::TableType],
            ) -> Self {
                let (mut count, mut _sources) = (0, types.len() as u32);
                $service {$(
                    $table: $crate::tables::internal::AnyTable::bind(
                        transaction, types, { count += 1; count - 1 }),
                    $($($index: $crate::tables::internal::AnyIndex::<$table_type>::bind(
                        $crate::tables::internal::AnyTable::bind(transaction, types, count - 1),
                        $crate::methods!(@name $index),
                        { _sources += 1; _sources - 1 },
                    ),)+)?
                )+}
            }
            fn check_tables(&self) -> $crate::tables::Answer {
                $($crate::tables::internal::AnyTable::check_end(
                    &self.$table, $crate::methods!(@name $table))?;)+
                Ok(())
            }
            fn name_of_task(_function: ::std::any::TypeId) -> ::std::option::Option<&'static str> {
                $($crate::table_service! { @if_task $kind {
                    if _function == ::std::any::Any::type_id(&$service::$name) {
                        return Some($crate::methods!(@name $name));
                    }
                } else {} })*
                ::std::option::Option::None
            }
            fn methods() -> Vec<$crate::tables::internal::Method<Self>> {
                vec![$((
                    $crate::tables::internal::method::<$result>(
                        $crate::table_service!(@kind $kind),
                        $crate::methods!(@name $name),
                        &[$($crate::tables::internal::parameter::<$type>(
                            $crate::methods!(@name $name),
                            $crate::methods!(@name $argument),
                            $crate::data!(@default $($default)?),
                            &$crate::tables::internal::doc_text(&[$(Some($argument_doc)),*]),
                        )),*],
                        $crate::table_service!(@period $($period)?),
                        &$crate::tables::internal::doc_text(&[$(Some($doc)),*]),
                    ),
                    |service, context, given| {
                        let mut _given = given.iter();
                        let answer: ::std::result::Result<$result, _> = $crate::table_service!(
                            @run $kind $service::$name, service, context
                            $(, $crate::tables::internal::argument::<$type>(
                                $crate::methods!(@name $argument),
                                _given.next(),
                                $crate::data!(@default $($default)?),
                            )?)*
                        );
                        Ok($crate::tables::internal::result(&answer?))
                    },
                )),*]
            }
        }

        /// Calls the service through a `Client`, with that client's options, or in a `Harness`.
        #[derive(Clone)]
        $client_vis struct $client<AnyEndpoint = $crate::Client>(AnyEndpoint, String);

        $crate::methods!(@watchable $client);

        #[allow(dead_code)]
        impl<AnyEndpoint: Clone> $client<AnyEndpoint> {
            /// A client of the default service.
            pub fn new(endpoint: &AnyEndpoint) -> Self {
                let id = <$service as $crate::tables::TableService>::ID;
                Self::on(endpoint, $crate::service::default_service(id))
            }
            /// A client of the named service.
            pub fn on(endpoint: &AnyEndpoint, service: &str) -> Self {
                Self(endpoint.clone(), service.to_owned())
            }
            $($crate::table_service! { @if_task $kind {} else {
            $(#[doc = $doc])*
            $client_vis fn $name(&self, $($argument: $type),*)
                -> <AnyEndpoint as $crate::tables::Endpoint<$result>>::Output
            where
                AnyEndpoint: $crate::tables::Endpoint<$result>,
            {
                const RAFTCS_KIND: &str = $crate::table_service!(@kind $kind);
                static RAFTCS_METHOD: $crate::tables::internal::ClientMethod =
                    $crate::tables::internal::ClientMethod::new(RAFTCS_KIND, || {
                        $crate::tables::internal::method::<$result>(
                            RAFTCS_KIND,
                            $crate::methods!(@name $name),
                            &[$($crate::tables::internal::parameter::<$type>(
                                $crate::methods!(@name $name),
                                $crate::methods!(@name $argument),
                                $crate::data!(@default $($default)?),
                                "",
                            )),*],
                            ::std::option::Option::None,
                            "",
                        )
                    });
                let name = $crate::methods!(@name $name);
                self.0.call_method(&self.1, &RAFTCS_METHOD, name, &[$(&$argument),*])
            }}})*
        }
    };
}
