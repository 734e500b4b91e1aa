//! The codes and names of China's provinces and pooling areas.
//!
//! ```
//! assert_eq!(gongji_proto::provinces::province(32).map(|province| province.name), Some("Jiangsu"));
//! assert_eq!(gongji_proto::provinces::area_name("320500"), Some("苏州"));
//! ```

use std::collections::HashMap;
use std::sync::LazyLock;

/// All pooling areas, one per line, with code and name.
const AREA_TABLE_TEXT: &str = include_str!("areas.txt");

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
enum KinshipScope {
    Narrow,
    Wide,
}

const fn province_entry(
    code: u64,
    name: &'static str,
    zh: &'static str,
    scope: KinshipScope,
    area: &'static str,
) -> Province {
    Province { code, name, zh, has_wide_scope: matches!(scope, KinshipScope::Wide), area }
}

/// All 32 provinces, ordered by code.
pub const PROVINCES: &[Province] = &[
    province_entry(11, "Beijing", "北京", KinshipScope::Narrow, "110000"),
    province_entry(12, "Tianjin", "天津", KinshipScope::Wide, "120000"),
    province_entry(13, "Hebei", "河北", KinshipScope::Wide, "130100"),
    province_entry(14, "Shanxi", "山西", KinshipScope::Wide, "140100"),
    province_entry(15, "Inner Mongolia", "内蒙古", KinshipScope::Narrow, "150100"),
    province_entry(21, "Liaoning", "辽宁", KinshipScope::Wide, "210100"),
    province_entry(22, "Jilin", "吉林", KinshipScope::Wide, "220100"),
    province_entry(23, "Heilongjiang", "黑龙江", KinshipScope::Wide, "230100"),
    province_entry(31, "Shanghai", "上海", KinshipScope::Narrow, "310000"),
    province_entry(32, "Jiangsu", "江苏", KinshipScope::Wide, "320500"),
    province_entry(33, "Zhejiang", "浙江", KinshipScope::Wide, "330100"),
    province_entry(34, "Anhui", "安徽", KinshipScope::Narrow, "340100"),
    province_entry(35, "Fujian", "福建", KinshipScope::Narrow, "350100"),
    province_entry(36, "Jiangxi", "江西", KinshipScope::Wide, "360100"),
    province_entry(37, "Shandong", "山东", KinshipScope::Wide, "370100"),
    province_entry(41, "Henan", "河南", KinshipScope::Wide, "410100"),
    province_entry(42, "Hubei", "湖北", KinshipScope::Wide, "420300"),
    province_entry(43, "Hunan", "湖南", KinshipScope::Wide, "430100"),
    province_entry(44, "Guangdong", "广东", KinshipScope::Narrow, "440100"),
    province_entry(45, "Guangxi", "广西", KinshipScope::Wide, "450100"),
    province_entry(46, "Hainan", "海南", KinshipScope::Wide, "460100"),
    province_entry(50, "Chongqing", "重庆", KinshipScope::Narrow, "500000"),
    province_entry(51, "Sichuan", "四川", KinshipScope::Wide, "510100"),
    province_entry(52, "Guizhou", "贵州", KinshipScope::Wide, "520100"),
    province_entry(53, "Yunnan", "云南", KinshipScope::Wide, "530100"),
    province_entry(54, "Tibet", "西藏", KinshipScope::Wide, "540100"),
    province_entry(61, "Shaanxi", "陕西", KinshipScope::Wide, "610100"),
    province_entry(62, "Gansu", "甘肃", KinshipScope::Wide, "620100"),
    province_entry(63, "Qinghai", "青海", KinshipScope::Narrow, "630100"),
    province_entry(64, "Ningxia", "宁夏", KinshipScope::Wide, "640100"),
    province_entry(65, "Xinjiang", "新疆", KinshipScope::Wide, "650100"),
    province_entry(66, "XPCC", "兵团", KinshipScope::Narrow, "660000"),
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
    AREA_TABLE_TEXT.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once(' '))
}

/// The name of an area, if it is in the list.
pub fn area_name(code: &str) -> Option<&'static str> {
    static NAMES: LazyLock<HashMap<&str, &str>> = LazyLock::new(|| areas().collect());
    NAMES.get(code).copied()
}
