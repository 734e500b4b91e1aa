//! The codes and names of China's provinces and pooling areas.
//!
//! ```
//! assert_eq!(gongji_proto::provinces::province(32).map(|province| province.name), Some("Jiangsu"));
//! assert_eq!(gongji_proto::provinces::area_name("320500"), Some("苏州"));
//! ```

use std::collections::HashMap;
use std::sync::LazyLock;

/// All pooling areas, one per line, with code and name.
const AREAS: &str = include_str!("areas.txt");

/// A node's id is the code of its province times this number, plus its incarnation.
pub const NODE_IDS_PER_PROVINCE: u64 = 1_000_000;

/// A province, or a unit of the same rank.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Province {
    /// Its two-digit code (GB/T 2260). 66 is the Xinjiang Production and Construction Corps.
    pub code: u64,
    /// Its name in English.
    pub name: &'static str,
    /// Its name in Chinese.
    pub zh: &'static str,
    /// True if it allows mutual aid among all eight kinds of relatives within the province.
    pub has_wide_scope: bool,
    /// One of its pooling areas, by six digits.
    pub area: &'static str,
}

/// The kinds of relatives that a province allows within its borders. See [`Province::has_wide_scope`].
#[derive(Clone, Copy)]
enum Scope {
    Narrow,
    Wide,
}

const fn entry(
    code: u64,
    name: &'static str,
    zh: &'static str,
    scope: Scope,
    area: &'static str,
) -> Province {
    Province { code, name, zh, has_wide_scope: matches!(scope, Scope::Wide), area }
}

/// All 32 provinces, ordered by code.
pub const PROVINCES: &[Province] = &[
    entry(11, "Beijing", "北京", Scope::Narrow, "110000"),
    entry(12, "Tianjin", "天津", Scope::Wide, "120000"),
    entry(13, "Hebei", "河北", Scope::Wide, "130100"),
    entry(14, "Shanxi", "山西", Scope::Wide, "140100"),
    entry(15, "Inner Mongolia", "内蒙古", Scope::Narrow, "150100"),
    entry(21, "Liaoning", "辽宁", Scope::Wide, "210100"),
    entry(22, "Jilin", "吉林", Scope::Wide, "220100"),
    entry(23, "Heilongjiang", "黑龙江", Scope::Wide, "230100"),
    entry(31, "Shanghai", "上海", Scope::Narrow, "310000"),
    entry(32, "Jiangsu", "江苏", Scope::Wide, "320500"),
    entry(33, "Zhejiang", "浙江", Scope::Wide, "330100"),
    entry(34, "Anhui", "安徽", Scope::Narrow, "340100"),
    entry(35, "Fujian", "福建", Scope::Narrow, "350100"),
    entry(36, "Jiangxi", "江西", Scope::Wide, "360100"),
    entry(37, "Shandong", "山东", Scope::Wide, "370100"),
    entry(41, "Henan", "河南", Scope::Wide, "410100"),
    entry(42, "Hubei", "湖北", Scope::Wide, "420300"),
    entry(43, "Hunan", "湖南", Scope::Wide, "430100"),
    entry(44, "Guangdong", "广东", Scope::Narrow, "440100"),
    entry(45, "Guangxi", "广西", Scope::Wide, "450100"),
    entry(46, "Hainan", "海南", Scope::Wide, "460100"),
    entry(50, "Chongqing", "重庆", Scope::Narrow, "500000"),
    entry(51, "Sichuan", "四川", Scope::Wide, "510100"),
    entry(52, "Guizhou", "贵州", Scope::Wide, "520100"),
    entry(53, "Yunnan", "云南", Scope::Wide, "530100"),
    entry(54, "Tibet", "西藏", Scope::Wide, "540100"),
    entry(61, "Shaanxi", "陕西", Scope::Wide, "610100"),
    entry(62, "Gansu", "甘肃", Scope::Wide, "620100"),
    entry(63, "Qinghai", "青海", Scope::Narrow, "630100"),
    entry(64, "Ningxia", "宁夏", Scope::Wide, "640100"),
    entry(65, "Xinjiang", "新疆", Scope::Wide, "650100"),
    entry(66, "XPCC", "兵团", Scope::Narrow, "660000"),
];

/// Finds a province by its code.
pub fn province(code: u64) -> Option<Province> {
    PROVINCES.iter().find(|province| province.code == code).copied()
}

/// A node id with the name of its province: `32000001 江苏`.
pub fn node_label(node: u64) -> String {
    match province(node / NODE_IDS_PER_PROVINCE) {
        Some(province) => format!("{node} {}", province.zh),
        None => node.to_string(),
    }
}

/// All areas, ordered by code, with their names.
pub fn areas() -> impl Iterator<Item = (&'static str, &'static str)> {
    AREAS.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once(' '))
}

/// The name of an area, if it is in the list.
pub fn area_name(code: &str) -> Option<&'static str> {
    static NAMES: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| areas().collect());
    NAMES.get(code).copied()
}
