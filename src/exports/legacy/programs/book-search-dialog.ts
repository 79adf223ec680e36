/** The book's search dialog, loaded on demand because it needs a development dependency. */

/** @deprecated The book's pages call this themselves. */
export async function setUpSearch(): Promise<void> {
  const dialog = await import('../../../programs/book/page/search-dialog.ts');
  dialog.setUpSearch();
}
