//! Checks the examples that operators copy.

use crate::Settings;

const EXAMPLE: &str = include_str!("../../../scripts/package/etc/gongji/desk.example.toml");

#[test]
fn the_example_of_the_package_shows_the_defaults() {
    let is_setting = |rest: &&str| rest.starts_with(|letter: char| letter.is_ascii_lowercase());
    let lines = EXAMPLE.lines().map(|line| line.strip_prefix('#').filter(is_setting).unwrap_or(line));
    let all = Settings::parse(&lines.collect::<Vec<_>>().join("\n")).expect("settings");
    let shipped = Settings::parse(EXAMPLE).expect("settings");
    assert_eq!(shipped.needs_restart(&all), None);
    let header = |settings: Settings| settings.proxy.expect("a proxy").user_header;
    assert_eq!(header(shipped), header(all));
}

#[test]
fn the_pages_show_the_proxy_that_the_browser_tests_run() {
    let tested = include_str!("../../../tests/console/desk/nginx.conf");
    for page in
        [include_str!("../../../docs/operator/desk.md"), include_str!("../../../docs/zh/operator/desk.md")]
    {
        assert!(page.contains(tested), "copy tests/console/desk/nginx.conf into both pages about the desk");
    }
}
