// The links between the project's Markdown pages lead somewhere, also in the installed manual.
'use strict';

const assert = require('node:assert');
const fs = require('node:fs');
const path = require('node:path');
const {test} = require('node:test');
const {ROOT} = require('../../support/js/scene.js');

const SKIPPED = /^(build|\.git|tests\/releases\/[^/]+)$|(^|\/)node_modules$/;
const INSTALLED = /^(README\.md|CHANGELOG\.md|SECURITY\.md|docs\/(?!dev\/).*)$/;
const NOT_INSTALLED = /^(docs\/dev(\/|$)|CONTRIBUTING\.md$)/;

/** The Markdown files under `folder`, relative to the project's root. */
const pagesIn = (folder) =>
    fs.readdirSync(path.join(ROOT, folder), {withFileTypes: true}).flatMap((entry) => {
      const name = path.join(folder, entry.name);
      if (entry.isDirectory()) return SKIPPED.test(name) ? [] : pagesIn(name);
      return name.endsWith('.md') ? [name] : [];
    });

/** A page without its blocks of code. */
const prose = (page) =>
    fs.readFileSync(path.join(ROOT, page), 'utf8').replace(/^ *```.*?^ *```$/gms, '');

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

const links = pagesIn('.').flatMap(
    (page) => [...prose(page).replace(/`[^`\n]*`/g, '').matchAll(/\]\((?![a-z]+:)([^)\s]+)\)/g)]
                  .map(([, link]) => {
                    const [file, anchor] = link.split('#');
                    const target = file ? path.join(path.dirname(page), file) : page;
                    return {page, target, anchor, shown: `${page}: ${link}`};
                  }));

const linksWhere = (wrong) => links.filter(wrong).map(({shown}) => shown);

test('every relative link and anchor resolves', () => {
  assert.ok(links.length > 100 && links.some(({anchor}) => anchor));
  const broken = ({target, anchor}) =>
      !fs.existsSync(path.join(ROOT, target)) || (anchor && !anchorsOf(target).includes(anchor));
  assert.deepStrictEqual(linksWhere(broken), []);
});

test('no installed page links to the developers\' pages', () => {
  const leaves = ({page, target}) => INSTALLED.test(page) && NOT_INSTALLED.test(target);
  assert.deepStrictEqual(linksWhere(leaves), []);
});
