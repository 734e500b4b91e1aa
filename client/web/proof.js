// 查验: is a receipt true? verify.html checks it without trusting this node, so it is a page of its own.
import { h } from './dom.js';
import { addr, answer, command, section } from './parts.js';
import { t } from './words.js';

export const proofPage = ([payment = 'ID']) => h('div.lookup', answer(t('proof'), t('proof.more')),
  h('p.links', h('a', { href: 'verify.html' }, t('proof.signed'))),
  section(t('proof.paper'), h('p.links', h('a', { href: payment === 'ID' ? '#/payment' : `#/payment/${payment}` },
    t('proof.compare')))),
  command(`gongji receipt ${payment} --out receipt.tlog-proof${addr()}`));
