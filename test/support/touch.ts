/** Touches a page as a finger does: where an element is now, whatever comes to be there. */
import assert from 'node:assert/strict';
import type { Locator } from 'playwright-core';

/** The options of a page that a finger operates. */
export const TOUCH = { hasTouch: true, isMobile: true } as const;
const DOUBLE_TAP_SECONDS = 0.15;

/** Taps the middle of an element twice. The taps carry their times, so a slow machine changes nothing. */
export async function doubleTap(target: Locator): Promise<void> {
  await target.scrollIntoViewIfNeeded();
  const { x, y, width, height } = (await target.boundingBox()) ?? assert.fail();
  const devtools = await target.page().context().newCDPSession(target.page());
  const touchPoints = [{ x: x + width / 2, y: y + height / 2 }];
  const now = Date.now() / 1_000;
  for (const timestamp of [now - DOUBLE_TAP_SECONDS, now]) {
    await devtools.send('Input.dispatchTouchEvent', { type: 'touchStart', touchPoints, timestamp });
    await devtools.send('Input.dispatchTouchEvent', {
      type: 'touchEnd',
      touchPoints: [],
      timestamp,
    });
  }
}
