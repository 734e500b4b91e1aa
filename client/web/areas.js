// The names of pooling areas.
import { placeOf } from './provinces.js';
import { settings } from './words.js';

// The areas of proto/rust/src/areas.txt: the two digits of a province, then its areas with 中文 and English. Their
// numbers, which come next in the code, go up by one from 01 unless another one is given.
const table = `
11 00北京Beijing
12 00天津Tianjin
13 石家庄Shijiazhuang,唐山Tangshan,秦皇岛Qinhuangdao,邯郸Handan,邢台Xingtai,保定Baoding,张家口Zhangjiakou,承德Chengde,
沧州Cangzhou,廊坊Langfang,衡水Hengshui
14 太原Taiyuan,大同Datong,阳泉Yangquan,长治Changzhi,晋城Jincheng,朔州Shuozhou,晋中Jinzhong,运城Yuncheng,忻州Xinzhou,
临汾Linfen,吕梁Lüliang
15 呼和浩特Hohhot,包头Baotou,乌海Wuhai,赤峰Chifeng,通辽Tongliao,鄂尔多斯Ordos,呼伦贝尔Hulunbuir,巴彦淖尔Bayannur,
乌兰察布Ulanqab,22兴安盟Hinggan,25锡林郭勒盟Xilingol,29阿拉善盟Alxa
21 沈阳Shenyang,大连Dalian,鞍山Anshan,抚顺Fushun,本溪Benxi,丹东Dandong,锦州Jinzhou,营口Yingkou,阜新Fuxin,辽阳Liaoyang,
盘锦Panjin,铁岭Tieling,朝阳Chaoyang,葫芦岛Huludao
22 长春Changchun,吉林Jilin,四平Siping,辽源Liaoyuan,通化Tonghua,白山Baishan,松原Songyuan,白城Baicheng,24延边Yanbian
23 哈尔滨Harbin,齐齐哈尔Qiqihar,鸡西Jixi,鹤岗Hegang,双鸭山Shuangyashan,大庆Daqing,伊春Yichun,佳木斯Jiamusi,
七台河Qitaihe,牡丹江Mudanjiang,黑河Heihe,绥化Suihua,27大兴安岭Daxing'anling
31 00上海Shanghai
32 南京Nanjing,无锡Wuxi,徐州Xuzhou,常州Changzhou,苏州Suzhou,南通Nantong,连云港Lianyungang,淮安Huai'an,盐城Yancheng,
扬州Yangzhou,镇江Zhenjiang,泰州Taizhou,宿迁Suqian
33 杭州Hangzhou,宁波Ningbo,温州Wenzhou,嘉兴Jiaxing,湖州Huzhou,绍兴Shaoxing,金华Jinhua,衢州Quzhou,舟山Zhoushan,
台州Taizhou,丽水Lishui
34 合肥Hefei,芜湖Wuhu,蚌埠Bengbu,淮南Huainan,马鞍山Maanshan,淮北Huaibei,铜陵Tongling,安庆Anqing,10黄山Huangshan,
滁州Chuzhou,阜阳Fuyang,宿州Suzhou,15六安Lu'an,亳州Bozhou,池州Chizhou,宣城Xuancheng
35 福州Fuzhou,厦门Xiamen,莆田Putian,三明Sanming,泉州Quanzhou,漳州Zhangzhou,南平Nanping,龙岩Longyan,宁德Ningde
36 南昌Nanchang,景德镇Jingdezhen,萍乡Pingxiang,九江Jiujiang,新余Xinyu,鹰潭Yingtan,赣州Ganzhou,吉安Ji'an,宜春Yichun,
抚州Fuzhou,上饶Shangrao
37 济南Jinan,青岛Qingdao,淄博Zibo,枣庄Zaozhuang,东营Dongying,烟台Yantai,潍坊Weifang,济宁Jining,泰安Tai'an,威海Weihai,
日照Rizhao,13临沂Linyi,德州Dezhou,聊城Liaocheng,滨州Binzhou,菏泽Heze
41 郑州Zhengzhou,开封Kaifeng,洛阳Luoyang,平顶山Pingdingshan,安阳Anyang,鹤壁Hebi,新乡Xinxiang,焦作Jiaozuo,濮阳Puyang,
许昌Xuchang,漯河Luohe,三门峡Sanmenxia,南阳Nanyang,商丘Shangqiu,信阳Xinyang,周口Zhoukou,驻马店Zhumadian,9001济源Jiyuan
42 武汉Wuhan,黄石Huangshi,十堰Shiyan,05宜昌Yichang,襄阳Xiangyang,鄂州Ezhou,荆门Jingmen,孝感Xiaogan,荆州Jingzhou,
黄冈Huanggang,咸宁Xianning,随州Suizhou,28恩施Enshi,9004仙桃Xiantao,9005潜江Qianjiang,9006天门Tianmen,
9021神农架Shennongjia
43 长沙Changsha,株洲Zhuzhou,湘潭Xiangtan,衡阳Hengyang,邵阳Shaoyang,岳阳Yueyang,常德Changde,张家界Zhangjiajie,
益阳Yiyang,郴州Chenzhou,永州Yongzhou,怀化Huaihua,娄底Loudi,31湘西Xiangxi
44 广州Guangzhou,韶关Shaoguan,深圳Shenzhen,珠海Zhuhai,汕头Shantou,佛山Foshan,江门Jiangmen,湛江Zhanjiang,茂名Maoming,
12肇庆Zhaoqing,惠州Huizhou,梅州Meizhou,汕尾Shanwei,河源Heyuan,阳江Yangjiang,清远Qingyuan,东莞Dongguan,中山Zhongshan,
51潮州Chaozhou,揭阳Jieyang,云浮Yunfu
45 南宁Nanning,柳州Liuzhou,桂林Guilin,梧州Wuzhou,北海Beihai,防城港Fangchenggang,钦州Qinzhou,贵港Guigang,玉林Yulin,
百色Baise,贺州Hezhou,河池Hechi,来宾Laibin,崇左Chongzuo
46 海口Haikou,三亚Sanya,三沙Sansha,儋州Danzhou,90海南省直辖Hainan's counties
50 00重庆Chongqing
51 成都Chengdu,03自贡Zigong,攀枝花Panzhihua,泸州Luzhou,德阳Deyang,绵阳Mianyang,广元Guangyuan,遂宁Suining,内江Neijiang,
乐山Leshan,13南充Nanchong,眉山Meishan,宜宾Yibin,广安Guang'an,达州Dazhou,雅安Ya'an,巴中Bazhong,资阳Ziyang,32阿坝Aba,
甘孜Garze,凉山Liangshan
52 贵阳Guiyang,六盘水Liupanshui,遵义Zunyi,安顺Anshun,毕节Bijie,铜仁Tongren,23黔西南Qianxinan,26黔东南Qiandongnan,
黔南Qiannan
53 昆明Kunming,03曲靖Qujing,玉溪Yuxi,保山Baoshan,昭通Zhaotong,丽江Lijiang,普洱Pu'er,临沧Lincang,23楚雄Chuxiong,
25红河Honghe,文山Wenshan,28西双版纳Xishuangbanna,大理Dali,31德宏Dehong,33怒江Nujiang,迪庆Diqing
54 拉萨Lhasa,日喀则Xigaze,昌都Qamdo,林芝Nyingchi,山南Shannan,那曲Nagqu,25阿里Ngari
61 西安Xi'an,铜川Tongchuan,宝鸡Baoji,咸阳Xianyang,渭南Weinan,延安Yan'an,汉中Hanzhong,榆林Yulin,安康Ankang,商洛Shangluo
62 兰州Lanzhou,嘉峪关Jiayuguan,金昌Jinchang,白银Baiyin,天水Tianshui,武威Wuwei,张掖Zhangye,平凉Pingliang,酒泉Jiuquan,
庆阳Qingyang,定西Dingxi,陇南Longnan,29临夏Linxia,甘南Gannan
63 西宁Xining,海东Haidong,22海北Haibei,黄南Huangnan,25海南Hainan,果洛Golog,玉树Yushu,海西Haixi
64 银川Yinchuan,石嘴山Shizuishan,吴忠Wuzhong,固原Guyuan,中卫Zhongwei
65 乌鲁木齐Urumqi,克拉玛依Karamay,04吐鲁番Turpan,哈密Hami,23昌吉Changji,27博尔塔拉Bortala,巴音郭楞Bayingolin,
阿克苏Aksu,克孜勒苏Kizilsu,喀什Kashi,和田Hotan,40伊犁Ili,42塔城Tacheng,阿勒泰Altay
66 00兵团XPCC`;

/** The names of all areas by their six digits. */
export const areas = new Map(table.trim().split(/\n(?=\d\d )/).flatMap(line => {
  let next = 1;
  return [...line.slice(3).matchAll(/(\d*)([^\x00-\x7f]+)([^,\n]+)/g)].map(([, given, zh, en]) => {
    const number = given || String(next).padStart(2, '0');
    next = Number(number) + 1;
    return [(line.slice(0, 2) + number).padEnd(6, '0'), { zh, en }];
  });
}));

/** Names an area: `江苏苏州`, `Suzhou, Jiangsu`. An area that is not in the table keeps its digits. */
export function area(code) {
  const province = placeOf(code), found = areas.get(code), { lang } = settings;
  if (!province) return code;
  if (!found) return `${province[lang]} ${code}`;
  if (code.endsWith('0000')) return province[lang];
  return lang === 'zh' ? province.zh + found.zh : `${found.en}, ${province.en}`;
}

/** Names an area without its province. */
export const city = code => areas.has(code) ? areas.get(code)[settings.lang] : area(code);
