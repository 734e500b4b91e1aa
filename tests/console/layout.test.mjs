// Looks at the console in windows of many sizes.
import assert from 'node:assert/strict';
import { FATHER } from './family.mjs';
import { scene } from './scene.mjs';

/** Phones, upright tablets, a window at 200 % zoom, laptops and a large screen. */
const WINDOWS = [
  [360, 740],
  [390, 844],
  [640, 400],
  [761, 1024],
  [768, 1024],
  [844, 1180],
  [943, 700],
  [1024, 768],
  [1101, 800],
  [1280, 720],
  [1280, 1024],
  [1440, 900],
  [2560, 1440],
];
/** The smallest letters in pixels. */
const READABLE = 10.5;

/** Measures what must have room. It runs in the page. */
function measure() {
  /** @param {Element} element */
  const box = element => element.getBoundingClientRect();
  /** @param {string} selector */
  const all = selector => [...document.querySelectorAll(selector)].filter(element => box(element).width > 0);
  /** @type {(a: DOMRect, b: DOMRect) => boolean} */
  const meet = (a, b) => a.left < b.right - 1 && b.left < a.right - 1 && a.top < b.bottom - 1 && b.top < a.bottom - 1;
  const top = all('.top > *, .tabs a'),
    pulse = all('.pulse')[0];
  const letters = all('main svg text').map(text => {
    const svg = /** @type {SVGTextElement} */ (text);
    const { a, b } = svg.getScreenCTM() || { a: 0, b: 0 };
    return parseFloat(getComputedStyle(svg).fontSize) * Math.hypot(a, b);
  });
  return {
    wide: document.documentElement.scrollWidth - innerWidth,
    covered: top.filter(a => top.some(b => !a.contains(b) && !b.contains(a) && meet(box(a), box(b)))).length,
    search: box(all('.search')[0]).width,
    letters: Math.min(...letters),
    spots: pulse ? all('.spot').filter(spot => meet(box(spot), box(pulse))).length : 0,
  };
}

for (const lang of ['zh', 'en'])
  scene(
    `every window has room for the frame, the flow and the months in ${lang}`,
    'flow',
    {},
    async ({ page, visit }) => {
      for (const address of ['flow', 'months']) {
        await visit(address);
        for (const [width, height] of WINDOWS) {
          await page.setViewportSize({ width, height });
          const found = await page.evaluate(measure);
          const where = `${address} at ${width} x ${height}: ${JSON.stringify(found)}`;
          assert.ok(found.wide <= 0 && !found.covered && found.search >= 100, where);
          assert.ok(found.letters >= READABLE && !found.spots, where);
        }
      }
    },
    { lang },
  );

scene('no page is wider than a phone, a window at 200 % zoom, or a large screen', 'nation', {}, async ({ page, visit }) => {
  for (const address of ['nation', 'months/2026-10/32/41', 'payment/47311206-2', `person/${FATHER}`, 'node', 'proof']) {
    await visit(address);
    for (const [width, height] of [WINDOWS[0], [512, 384], [683, 340], [960, 480], [2560, 1440]]) {
      await page.setViewportSize({ width, height });
      const found = await page.evaluate(measure);
      assert.ok(found.wide <= 0 && !found.covered, `${address} at ${width} x ${height}: ${JSON.stringify(found)}`);
    }
  }
});

scene(
  'tables with long names fit a phone',
  'months',
  {},
  async ({ page, visit }) => {
    await page.setViewportSize({ width: 360, height: 740 });
    for (const address of ['months', 'person', `person/${FATHER}`]) {
      await visit(address);
      const cell = page.locator('main td:not(.number):visible').first();
      await cell.evaluate((/** @type {Element} */ first) => first.append(' of the Inner Mongolia Autonomous Region'));
      const found = await page.evaluate(measure);
      assert.ok(found.wide <= 0, `${address}: ${JSON.stringify(found)}`);
    }
  },
  { lang: 'en' },
);

for (const theme of ['light', 'dark'])
  scene(`the marks of the matrix are seen on every shade, ${theme}`, 'months', {}, async ({ page }) => {
    await page.emulateMedia({ colorScheme: theme });
    await page.reload();
    await page.locator('.matrix').waitFor();
    const contrasts = await page.evaluate(() => {
      /** @param {string} colour */
      const light = colour => {
        const [r, g, b] = (colour.match(/[\d.]+/g) || []).map((/** @type {string} */ part) => {
          const value = Number(part) / 255;
          return value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
        });
        return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
      };
      return [...document.querySelectorAll('.matrix .due, .matrix .unconfirmed, .matrix .disputed')].map(mark => {
        const style = getComputedStyle(mark),
          colour = light(mark.matches('.due') ? style.fill : style.stroke);
        let below = mark.previousElementSibling;
        while (below && getComputedStyle(below).fill === 'none') below = below.previousElementSibling;
        const ground = light(getComputedStyle(/** @type {Element} */ (below)).fill);
        return Math.max(colour, ground) / Math.min(colour, ground);
      });
    });
    assert.ok(contrasts.length > 20);
    assert.ok(Math.min(...contrasts) >= 4.5, `${Math.min(...contrasts)}`);
  });

for (const lang of ['zh', 'en'])
  scene(
    `only the texts in ${lang} are asked for, before the modules have run`,
    'nation',
    {},
    async ({ page, mock }) => {
      assert.equal(await page.locator(`link[rel="modulepreload"][href="first-${lang}.js"]`).count(), 1);
      assert.ok(!mock.asked.some((/** @type {string} */ path) => path.endsWith(lang === 'zh' ? 'en.js' : 'zh.js')));
    },
    { lang },
  );
