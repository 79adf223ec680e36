/**
 * Checks the diagram of every story. Only a few of them are stored, in
 * `src/docs/pictures/diagrams/`.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildDiagram } from '../../../src/trace/diagram/diagram.ts';
import { THEMES } from '../../../src/trace/diagram/palette.ts';
import { renderSvg } from '../../../src/trace/diagram/picture.ts';
import { eventsOfStory, STORY_NAMES } from '../../support/diagram-inputs.ts';
import { assertArrowsAvoidLabels, assertIsCompleteSvg, layOutAll } from './picture-checks.ts';

/** Stories in which a state file is edited by hand, so that a violation is expected. */
const STORIES_WITH_VIOLATIONS = ['48-a-state-of-its-own', '82-two-wrong-of-five'];

for (const name of STORY_NAMES) {
  test(`the diagram of story ${name} is complete, and its arrows avoid their labels`, () => {
    const diagram = buildDiagram(eventsOfStory(name));
    assertIsCompleteSvg(renderSvg(diagram, THEMES.light), !STORIES_WITH_VIOLATIONS.includes(name));
    assertArrowsAvoidLabels(diagram);
    const { rows, arrows, width, height } = layOutAll(diagram);
    assert.ok(rows.some(({ lines }) => lines.length > 0));
    assert.deepEqual([rows.length, arrows.length], [diagram.rows.length, diagram.arrows.length]);
    for (const { arrow, x1, y1, x2, y2 } of arrows) {
      const isInside = Math.min(x1, x2, y1) >= 0 && Math.max(x1, x2) <= width && y1 <= height;
      assert.ok(isInside && y1 <= y2, `outside, or back in time: ${JSON.stringify(arrow)}`);
    }
  });
}
