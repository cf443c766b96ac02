//! Schedules a task by its function, so that the compiler checks the arguments.

use super::call::{whole_ms, Context};
use super::definition::Declared;
use super::sys::{TIMER_AFTER, TIMER_AT};
use crate::service::{encode_call, Data};
use std::any::{type_name, TypeId};
use std::ptr::null;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// A delay, or a time of day.
pub trait DelayOrTime {
    fn clock_and_span(self) -> (i32, Duration);
}

impl DelayOrTime for Duration {
    fn clock_and_span(self) -> (i32, Duration) {
        (TIMER_AFTER, self)
    }
}

impl DelayOrTime for SystemTime {
    fn clock_and_span(self) -> (i32, Duration) {
        (TIMER_AT, self.duration_since(UNIX_EPOCH).unwrap_or_default())
    }
}

/// A function that takes `&mut Service`, `&mut Context` and the elements of the tuple `Arguments`.
pub trait TaskFunction<Service, Arguments>: 'static {
    fn values(arguments: &Arguments) -> Vec<&dyn Data>;
}

macro_rules! task_functions {
    (@shorter) => {};
    (@shorter $first:ident $($rest:ident)*) => { task_functions!($($rest)*); };
    ($($type:ident)*) => {
        impl<Function, Service, Output, $($type: Data),*> TaskFunction<Service, ($($type,)*)>
            for Function
        where
            Function: Fn(&mut Service, &mut Context, $($type),*) -> Output + 'static,
        {
            #[allow(non_snake_case)]
            fn values(($($type,)*): &($($type,)*)) -> Vec<&dyn Data> {
                vec![$($type),*]
            }
        }
        task_functions!(@shorter $($type)*);
    };
}

task_functions!(A B C D E F G H I J K L);

impl Context {
    /// Sets a timer that runs a task once: after a `Duration`, or at a `SystemTime` by the leader's
    /// clock. A `name` replaces the timer of that name, and [`cancel`](Context::cancel) takes it.
    ///
    /// ```text
    /// ctx.schedule(Duration::from_secs(300), Self::release, (seat, 1), None);
    /// ```
    #[track_caller]
    pub fn schedule<S: Declared, A, F: TaskFunction<S, A>>(
        &mut self,
        when: impl DelayOrTime,
        _task: F,
        arguments: A,
        name: Option<&str>,
    ) {
        // Each function has a type of its own, whereas two can share an address.
        let call = match S::name_of_task(TypeId::of::<F>()) {
            Some(task) => self.encode_task(task, &F::values(&arguments)),
            None => self.transaction.fail(format!(
                "cannot schedule {}, which is not a task. Declare one in table_service!, and pass \
                 its function directly, as in Self::release",
                type_name::<F>()
            )),
        };
        let (clock, span) = when.clock_and_span();
        let (name, name_len) = name.map_or((null(), 0), |name| (name.as_ptr(), name.len()));
        self.transaction.ask(|txn| unsafe {
            ((*txn).schedule)(txn, name, name_len, clock, whole_ms(span), call.as_ptr(), call.len())
        });
    }

    #[track_caller]
    fn encode_task(&self, task: &str, arguments: &[&dyn Data]) -> Vec<u8> {
        let out = match encode_call(task, arguments) {
            Ok(out) => out,
            Err(error) => self.transaction.fail(error.text),
        };
        if !out.is_valid {
            self.transaction.fail(format!("an argument of the task '{task}' is out of its range"));
        }
        if let Some(warning) = &out.table.warning {
            self.transaction.note(&format!("in a call of '{task}', {warning}"));
        }
        out.bytes
    }
}
