//! The declarations of records and methods.

/// Declares structs for arguments, results and state. Each must also implement `Default`.
#[macro_export]
macro_rules! record {
    ($($(#[$meta:meta])* $vis:vis struct $name:ident {
        $($(#[$field_meta:meta])* $field_vis:vis $field:ident: $type:ty),* $(,)?
    })*) => {$(
        $(#[$meta])* $vis struct $name { $($(#[$field_meta])* $field_vis $field: $type),* }

        impl $crate::service::Fields for $name {
            const IS_RECORD: bool = true;
            fn fields(&self) -> Vec<(&'static str, &dyn $crate::service::Data)> {
                vec![$(($crate::methods!(@name $field), &self.$field)),*]
            }
            fn set_field(&mut self, name: &str, value: &$crate::service::Value,
                         purpose: $crate::service::Purpose) -> Option<()> {
                $(if name == $crate::methods!(@name $field) {
                    self.$field = $crate::service::Data::read(value, purpose)?;
                    return Some(());
                })*
                None
            }
            fn add_own_layout(layout: &mut ::std::collections::BTreeMap<&'static str,
                                                                        Vec<&'static str>>) {
                let names = vec![$($crate::methods!(@name $field)),*];
                if layout.insert(::std::any::type_name::<Self>(), names).is_none() {
                    $(<$type as $crate::service::Data>::add_layout(layout);)*
                }
            }
        }

        impl $crate::service::Data for $name {
            fn kind() -> $crate::service::Kind {
                $crate::service::Kind::Record($crate::methods!(@members $($field: $type),*))
            }
            fn declare(depth: usize) -> String {
                $crate::service::declare_record::<Self>(depth, |_depth| vec![$(format!(
                    "{}: {}",
                    $crate::methods!(@name $field),
                    <$type as $crate::service::Data>::declare(_depth)
                )),*])
            }
            fn write(&self, out: &mut $crate::service::Writer) {
                $crate::service::Fields::write_fields(self, out)
            }
            fn read(value: &$crate::service::Value, purpose: $crate::service::Purpose)
                    -> Option<Self> {
                $crate::service::Fields::read_fields(value, purpose).ok()
            }
            fn add_layout(layout: &mut ::std::collections::BTreeMap<&'static str,
                                                                    Vec<&'static str>>) {
                <Self as $crate::service::Fields>::add_own_layout(layout)
            }
        }
    )*};
}

/// Declares the methods of a service, and a client for them.
///
/// ```text
/// raftcs::methods! { pub SeatsClient for Seats;
///     command hold(seat: String) -> u64;         // fn hold(&mut self, &mut Context, String)
///     query free() -> Vec<String>, since 2;      // fn free(&self)
/// }
/// ```
///
/// Each method returns an [`Answer`](crate::service::Answer). Without `for Seats`, it declares only
/// the client, which `SeatsClient::on(&client, "seats")` creates. A `subscription` is a
/// `command` that a key with the role `read` may send.
#[macro_export]
macro_rules! methods {
    (@name $name:ident) => {
        stringify!($name).strip_prefix("r#").unwrap_or(stringify!($name))
    };
    (@members $($name:ident: $type:ty),*) => {
        vec![$(($crate::methods!(@name $name), <$type as $crate::service::Data>::kind())),*]
    };
    (@watchable $client:ident) => {
        impl<AnyEndpoint: Clone> $crate::live::Watchable for $client<AnyEndpoint> {
            type Watches = $client<$crate::live::Watching<AnyEndpoint>>;
            fn watch(&self) -> Self::Watches {
                $client($crate::live::Watching(self.0.clone()), self.1.clone())
            }
        }
    };
    (@run task $($rest:ident)*) => {
        compile_error!("a deterministic service has no tasks. Use ON_TIMER, or table_service!")
    };
    (@run subscription $($rest:ident)*) => { $crate::methods!(@run command $($rest)*) };
    (@run command $name:ident $state:ident $context:ident $($argument:ident)*) => {
        Self::$name($state, $context, $($argument),*)
    };
    (@run query $name:ident $state:ident $context:ident $($argument:ident)*) => {
        Self::$name(&*$state, $($argument),*)
    };
    ($vis:vis $client:ident for $service:ty; $($kind:ident $name:ident(
        $($argument:ident: $type:ty),* $(,)?) -> $result:ty $(, since $since:literal)?;)*) => {
        $crate::methods! { $vis $client; $($kind $name($($argument: $type),*) -> $result;)* }

        #[allow(dead_code)]
        impl $client {
            /// A client of the default service.
            pub fn new(client: &$crate::Client) -> Self {
                let id = <$service as $crate::service::Service>::ID;
                Self::on(client, $crate::service::default_service(id))
            }
        }

        impl $crate::service::Methods for $service {
            fn methods() -> Vec<$crate::service::Method<Self>> {
                vec![$($crate::service::Method {
                    name: $crate::methods!(@name $name),
                    kind: if stringify!($kind) == "query" { "query" } else { "command" },
                    is_subscription: stringify!($kind) == "subscription",
                    since: 1u32 $(.max($since))?,
                    arguments: $crate::methods!(@members $($argument: $type),*),
                    result: <$result as $crate::service::Data>::kind(),
                    run: |state, _context, given| {
                        let purpose = $crate::service::Purpose::Call;
                        let mut given = given.iter();
                        $(let $argument: $type =
                            $crate::service::Data::read(given.next()?, purpose)?;)*
                        if given.next().is_some() {
                            return None;
                        }
                        let answer: $crate::service::Answer<$result> =
                            $crate::methods!(@run $kind $name state _context $($argument)*);
                        Some(answer.map(|result| $crate::service::Writer::of(&result, purpose)))
                    },
                }),*]
            }
        }
    };
    ($vis:vis $client:ident; $($kind:ident $name:ident(
        $($argument:ident: $type:ty),* $(,)?) -> $result:ty;)*) => {
        /// Calls a typed service, with the options of the `Client` that it was made from.
        #[derive(Clone)]
        $vis struct $client<AnyEndpoint = $crate::Client>(AnyEndpoint, String);

        $crate::methods!(@watchable $client);

        #[allow(dead_code)]
        impl $client {
            /// A client of the named service.
            pub fn on(client: &$crate::Client, service: &str) -> Self {
                Self(client.clone(), service.to_owned())
            }
        }

        #[allow(dead_code)]
        impl<AnyEndpoint> $client<AnyEndpoint> {
            $(pub fn $name(&self, $($argument: $type),*)
                -> <AnyEndpoint as $crate::tables::Endpoint<$result>>::Output
            where
                AnyEndpoint: $crate::tables::Endpoint<$result>,
            {
                let name = $crate::methods!(@name $name);
                self.0.call(&self.1, stringify!($kind), name, &[$(&$argument),*])
            })*
        }
    };
}
