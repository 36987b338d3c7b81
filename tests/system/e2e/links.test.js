// The links between the project's Markdown pages lead somewhere, also in the installed manual.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const {test} = require('node:test');
const {ROOT, Scene} = require('../../support/js/scene.js');
const {install} = require('../../support/js/systemd_host.js');

const SKIPPED = /^(build|\.git|tests\/releases\/[^/]+)$|(^|\/)node_modules$/;

/** The Markdown files under `folder` of `root`. @type {(root: string, folder?: string) => string[]} */
const pagesIn = (root, folder = '.') =>
    fs.readdirSync(path.join(root, folder), {withFileTypes: true}).flatMap((entry) => {
      const name = path.join(folder, entry.name);
      if (entry.isDirectory()) return SKIPPED.test(name) ? [] : pagesIn(root, name);
      return name.endsWith('.md') ? [path.join(root, name)] : [];
    });

/** A page without its blocks of code. @type {(page: string) => string} */
const prose = (page) => fs.readFileSync(page, 'utf8').replace(/^ *```.*?^ *```$/gms, '');

/** The anchors that GitHub makes of a page's headings; a repeated one gets a number. */
function anchorsOf(page) {
  const slugs = [...prose(page).matchAll(/^#+ (.*)$/gm)].map(
      ([, heading]) =>
          heading.toLowerCase().replace(/\]\(.*?\)|[^\p{L}\p{N}_ -]/gu, '').replaceAll(' ', '-'));
  return slugs.map((slug, at) => {
    const before = slugs.slice(0, at).filter((other) => other === slug).length;
    return before === 0 ? slug : `${slug}-${before}`;
  });
}

/** @param {string} root @returns {string[]} the relative links of its pages that lead to no file or anchor */
function deadLinksIn(root) {
  const links = pagesIn(root).flatMap(
      (page) => [...prose(page).replace(/`[^`\n]*`/g, '').matchAll(/\]\((?![a-z]+:)([^)\s]+)\)/g)]
                    .map(([, link]) => {
                      const [file, anchor] = link.split('#');
                      const target = file ? path.join(path.dirname(page), file) : page;
                      return {target, anchor, shown: `${path.relative(root, page)}: ${link}`};
                    }));
  assert.ok(links.length > 100 && links.some(({anchor}) => anchor));
  const dead = ({target, anchor}) => !fs.existsSync(target) || (anchor && !anchorsOf(target).includes(anchor));
  return links.filter(dead).map(({shown}) => shown);
}

test('every relative link and anchor resolves', () => assert.deepStrictEqual(deadLinksIn(ROOT), []));

test('so does each of the installed manual', {timeout: 120000}, () => Scene.play(async (scene) => {
  await install(scene.folder, '/usr');
  assert.deepStrictEqual(deadLinksIn(path.join(scene.folder, 'usr/share/doc/fettle')), []);
}));

test('each page of docs/ begins with a heading', () => {
  assert.deepStrictEqual(pagesIn(ROOT, 'docs').filter((page) => !prose(page).startsWith('# ')), []);
});
