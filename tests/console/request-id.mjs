// Request ids for a node whose clock is moved by a file.
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';

/** @param {string} clockFile The file of the node's `--clock-ahead`. Returns a UUIDv7 of the node's time. */
export function requestId(clockFile) {
  const time = (Date.now() + Number(readFileSync(clockFile, 'utf8'))).toString(16).padStart(12, '0');
  return `${time.slice(0, 8)}-${time.slice(8)}-7${randomUUID().slice(15)}`;
}
