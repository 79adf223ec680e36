/** Tests the export of a run as a Mermaid sequence diagram. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildDiagram } from '../../../src/trace/diagram/diagram.ts';
import { renderMermaid } from '../../../src/trace/diagram/mermaid.ts';
import { eventsOfStory } from '../../support/diagram-inputs.ts';
import { id, TraceBuilder, update } from '../../support/trace-builder.ts';

test('the Mermaid export draws each message of a story at the point where it arrives', () => {
  const diagram = buildDiagram(eventsOfStory('01-first-round'));
  const text = renderMermaid(diagram, { from: 1, to: diagram.rows.length });
  const expected = `
  client->>A: "hello"?
  Note over A: prepares 2.A in #35;1
  A->>B: prepare
  Note over B: promises 2.A in #35;1
  B->>A: promise
  Note over A: 2 of 3: LEADS 2.A<br/>proposes #35;1 "hello"
  A->>B: accept
  Note over B: accepts #35;1 "hello"
  B->>A: accepted
  Note over A: #35;1 CHOSEN "hello"
  A->>C: prepare
`;
  assert.ok(text.includes(expected), text);
  const head = ['```mermaid', 'sequenceDiagram', '  actor client', '  participant A'];
  assert.deepEqual(text.split('\n').slice(0, 4), head);
  assert.ok(text.endsWith('\n  C-->>B: accepted\n```\n'), 'late messages must be dashed');
});

test('the Mermaid export escapes a value, so that it cannot end its line or the diagram', () => {
  const value = update('%%{init}%%\n```;#9829;<b>', 'A');
  const builder = new TraceBuilder().startAll().request('A', value).round(id(2, 'A'), value);
  const diagram = buildDiagram(builder.events);
  const text = renderMermaid(diagram, { from: 1, to: diagram.rows.length });
  const lines = text.trimEnd().split('\n').slice(1, -1);
  const safeLine =
    /^(?: *[\w ->]+: | *(?:actor|participant) |sequenceDiagram$)(?:<br\/>|#\d+;|[^#;<>%`{}])*$/;
  for (const line of lines) assert.match(line, safeLine);
  assert.ok(text.includes('#60;b#62;'), text);
});

test('the Mermaid export escapes values that Mermaid would parse as CSS', () => {
  for (const word of ['style', 'classDef']) {
    const value = update(`${word}:#fff`, 'A');
    const builder = new TraceBuilder().startAll().request('A', value).round(id(2, 'A'), value);
    const diagram = buildDiagram(builder.events);
    const text = renderMermaid(diagram, { from: 1, to: diagram.rows.length });
    assert.doesNotMatch(text, /(?:style|classDef).*:\S*#.*;/);
    const drawn = text.replaceAll(/#(\d+);/g, (_, code) => String.fromCodePoint(code));
    assert.ok(drawn.includes(`"${word}:#fff"`), drawn);
  }
});
