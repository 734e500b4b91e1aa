//! Enumerations that the tables store as words.

macro_rules! words {
    ($(#[$about:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident = $word:literal,)* }) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
        pub enum $name { $($(#[$doc])* $variant,)* }

        impl $name {
            pub const ALL: &[$name] = &[$($name::$variant,)*];

            pub fn word(self) -> &'static str {
                match self { $($name::$variant => $word,)* }
            }

            pub fn of(word: &str) -> crate::error::Result<$name> {
                match word {
                    $($word => Ok($name::$variant),)*
                    _ => Err(crate::error::unreadable(text!("a value in the bridge's tables"))),
                }
            }
        }
    };
}

pub(super) use words;
