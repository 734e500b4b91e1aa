//! The program `gongji`.

fn main() -> std::process::ExitCode {
    gongji::main()
}
