// The 32 members of the scheme, and their places on the page.

// Code, 中文, English, 简称, letters, column, row.
const table = `
11,北京,Beijing,京,BJ,6,2; 12,天津,Tianjin,津,TJ,7,2; 13,河北,Hebei,冀,HE,5,2; 14,山西,Shanxi,晋,SX,4,2;
15,内蒙古,Inner Mongolia,蒙,NM,4,1; 21,辽宁,Liaoning,辽,LN,8,2; 22,吉林,Jilin,吉,JL,8,1;
23,黑龙江,Heilongjiang,黑,HL,8,0; 31,上海,Shanghai,沪,SH,6,4; 32,江苏,Jiangsu,苏,JS,5,4; 33,浙江,Zhejiang,浙,ZJ,5,5;
34,安徽,Anhui,皖,AH,4,4; 35,福建,Fujian,闽,FJ,4,6; 36,江西,Jiangxi,赣,JX,4,5; 37,山东,Shandong,鲁,SD,5,3;
41,河南,Henan,豫,HA,4,3; 42,湖北,Hubei,鄂,HB,3,4; 43,湖南,Hunan,湘,HN,3,5; 44,广东,Guangdong,粤,GD,3,6;
45,广西,Guangxi,桂,GX,2,6; 46,海南,Hainan,琼,HI,2,7; 50,重庆,Chongqing,渝,CQ,2,4; 51,四川,Sichuan,川,SC,1,4;
52,贵州,Guizhou,黔,GZ,2,5; 53,云南,Yunnan,滇,YN,1,5; 54,西藏,Tibet,藏,XZ,0,4; 61,陕西,Shaanxi,陕,SN,3,3;
62,甘肃,Gansu,甘,GS,2,2; 63,青海,Qinghai,青,QH,1,3; 64,宁夏,Ningxia,宁,NX,3,2; 65,新疆,Xinjiang,新,XJ,0,1;
66,兵团,XPCC,兵,BT,0,2`;

/** The provinces with their two digits, names, and places in this order (`at`) and on the page (`x`, `y`). */
export const places = table.trim().split(/;\s/).map((row, at) => {
  const [code, zh, en, short, letters, x, y] = row.split(',');
  return { code, zh, en, short, letters, x: Number(x), y: Number(y), at };
});

/** The provincial regions that take no part in the scheme. Pictures of the nation show them, too. */
export const absent = [
  { zh: '台湾', en: 'Taiwan', short: '台', letters: 'TW', x: 5, y: 6 },
  { zh: '香港', en: 'Hong Kong', short: '港', letters: 'HK', x: 4, y: 7 },
  { zh: '澳门', en: 'Macao', short: '澳', letters: 'MO', x: 3, y: 7 },
];

const byCode = new Map(places.map(place => [place.code, place]));

/** Finds a province by its two digits, or by those that begin the code of an area or a node. */
export const placeOf = code => byCode.get(String(code).slice(0, 2));
