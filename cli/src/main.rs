//! The program `gongji`. Its code is a library, so that `node/gongji/` can build it, too.

fn main() -> std::process::ExitCode {
    gongji::main()
}
