/** The table of moved chapters in the form of version 1.3, which had no anchors. */
import * as current from '../../../programs/common/moved-chapters.ts';

/** The current path of each chapter that has moved, by its old path from the project's root. */
export const MOVED_CHAPTERS: Readonly<Record<string, string>> = Object.fromEntries(
  Object.entries(current.MOVED_CHAPTERS).map(([oldPath, { page }]) => [oldPath, page]),
);
