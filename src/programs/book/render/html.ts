/** Escapes text and attributes for HTML, extracts text from HTML, and builds relative URLs. */

export function escapeHtml(text: string): string {
  return text
    .replaceAll('&', '&amp;')
    .replaceAll('<', '&lt;')
    .replaceAll('>', '&gt;')
    .replaceAll('"', '&quot;');
}

/** Formats attributes, each with a leading space. Leaves out those without a value. */
export function attributes(
  values: Readonly<Record<string, string | number | null | undefined>>,
): string {
  return Object.entries(values)
    .filter(([, value]) => value !== null && value !== undefined)
    .map(([name, value]) => ` ${name}="${escapeHtml(String(value))}"`)
    .join('');
}

const NAMED_ENTITIES: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"' };

/** Converts Asciidoctor's HTML for a title or a paragraph to plain text. */
export function textOf(html: string): string {
  return html.replaceAll(/<[^>]*>/g, '').replaceAll(/&(?:#(\d+)|(\w+));/g, (entity, code, name) => {
    return code ? String.fromCodePoint(Number(code)) : (NAMED_ENTITIES[name] ?? entity);
  });
}

/** Returns the URL of `target` as seen from the page `from`. Both are paths in the site. */
export function relativeUrl(from: string, target: string): string {
  return rootUrlOf(from) + target;
}

/** Returns the URL of the site's root as seen from a page, such as `../../`. */
export function rootUrlOf(page: string): string {
  return '../'.repeat(page.split('/').length - 1);
}
