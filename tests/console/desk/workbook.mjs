// Reads the files that the desk gives out: zip archives, and the cells of workbooks.
import { inflateRawSync } from 'node:zlib';

const END_OF_DIRECTORY = Buffer.from('PK\x05\x06', 'latin1');

/** @type {(archive: Buffer) => Map<string, Buffer>} The files of a zip archive, by their names. */
export function unzip(archive) {
  const files = new Map();
  const end = archive.lastIndexOf(END_OF_DIRECTORY);
  let entry = archive.readUInt32LE(end + 16);
  while (files.size < archive.readUInt16LE(end + 10)) {
    const nameEnd = entry + 46 + archive.readUInt16LE(entry + 28);
    const header = archive.readUInt32LE(entry + 42);
    const start = header + 30 + archive.readUInt16LE(header + 26) + archive.readUInt16LE(header + 28);
    const packed = archive.subarray(start, start + archive.readUInt32LE(entry + 20));
    files.set(archive.toString('utf8', entry + 46, nameEnd), archive.readUInt16LE(entry + 10) ? inflateRawSync(packed) : packed);
    entry = nameEnd + archive.readUInt16LE(entry + 30) + archive.readUInt16LE(entry + 32);
  }
  return files;
}

/** @type {(xml: string, pattern: RegExp) => string[]} The first group of each match. */
const all = (xml, pattern) => [...xml.matchAll(pattern)].map(([, found]) => found);
/** @param {string} xml */
const textOf = xml => xml.replace(/<[^>]*>/g, '');

/** @type {(row: string, texts: string[]) => string[]} */
function cellsOf(row, texts) {
  const cells = [];
  for (const [, column, attributes, content] of row.matchAll(/<c r="([A-Z])\d+"([^>/]*)>(.*?)<\/c>/g)) {
    cells[column.charCodeAt(0) - 'A'.charCodeAt(0)] = attributes.includes('t="s"') ? texts[Number(textOf(content))] : textOf(content);
  }
  return Array.from(cells, cell => cell || '');
}

/** @type {(workbook: Buffer) => Record<string, string[][]>} The rows of each sheet, by its name. */
export function sheetsOf(workbook) {
  const files = unzip(workbook);
  const read = (/** @type {string} */ name) => String(files.get(`xl/${name}.xml`));
  const texts = all(read('sharedStrings'), /<si>(.*?)<\/si>/gs).map(textOf);
  return Object.fromEntries(all(read('workbook'), /<sheet name="(.+?)"/g).map((name, index) =>
    [name, all(read(`worksheets/sheet${index + 1}`), /<row [^>/]*>(.*?)<\/row>/gs).map(row => cellsOf(row, texts))]));
}
