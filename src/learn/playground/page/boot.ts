/// <reference lib="dom" />
/** The page's bootstrap script: decompresses the main program and runs it. */
import { decompressText } from '../compression.ts';

/** The compressed program, inserted by `npm run play` when it builds the page. */
declare const PACKED_PROGRAM: string;
const NO_SIZE_LIMIT = Number.POSITIVE_INFINITY;

async function start(): Promise<void> {
  const script = document.createElement('script');
  script.id = 'unpacked';
  script.textContent = await decompressText(PACKED_PROGRAM, NO_SIZE_LIMIT);
  document.body.append(script);
}

void start();
