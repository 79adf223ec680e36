/** The wire protocol page agrees with the codec. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applyLink, CHAIN_EXTENSIONS, EMPTY_CHAIN } from '../../src/chain.ts';
import { decodeDatagram } from '../../src/datagrams.ts';
import { isLink } from '../../src/fields.ts';
import { HEARTBEAT_SCHEMAS } from '../../src/heartbeat-strategy.ts';
import { digestOf } from '../../src/helpers/digest.ts';
import {
  CLIENT_REPLY_SCHEMAS,
  CLIENT_REQUEST_SCHEMAS,
  FORWARDING_SCHEMAS,
  TRANSFER_SCHEMAS,
} from '../../src/layers/clients/messages.ts';
import { REJOIN_SCHEMAS } from '../../src/layers/lost-disk/rejoin-strategy.ts';
import { CLIENT_SCHEMAS, PEER_SCHEMAS } from '../../src/messages.ts';
import { LISTINGS, readBookFile } from '../support/book.ts';

const WIRE_PAGE = 'src/docs/wire-protocol.adoc';
const UIDS = ['A', 'B', 'C'];
const BETWEEN_SERVERS = {
  ...PEER_SCHEMAS,
  ...REJOIN_SCHEMAS,
  ...FORWARDING_SCHEMAS,
  ...TRANSFER_SCHEMAS,
  ...HEARTBEAT_SCHEMAS,
};
const SCHEMAS = {
  ...BETWEEN_SERVERS,
  ...CLIENT_SCHEMAS,
  ...CLIENT_REQUEST_SCHEMAS,
  ...CLIENT_REPLY_SCHEMAS,
};

function linesOfListings(page: string, titlePrefix: string): string[] {
  const listings = LISTINGS.filter(({ chapter, title }) => {
    return chapter === page && title.startsWith(titlePrefix);
  });
  assert.ok(listings.length > 0, `${page} has no listing "${titlePrefix}"`);
  return listings.flatMap(({ text }) => text.split('\n'));
}

test('the wire protocol page has a decodable example of every message type', () => {
  const types = linesOfListings(WIRE_PAGE, 'Datagrams').map((line) => {
    const cluster = /"(A B C with \w+)"/.exec(line)?.[1] ?? 'A B C';
    const decoded = decodeDatagram(new TextEncoder().encode(line), UIDS, cluster);
    assert.ok('message' in decoded, `${line}: ${JSON.stringify(decoded)}`);
    return decoded.message.type;
  });
  assert.deepEqual([...new Set(types)].sort(), Object.keys(SCHEMAS).sort());
});

test('the wire protocol page lists the exact fields of every message type', () => {
  const rows = readBookFile(WIRE_PAGE).split('\n');
  for (const [type, schema] of Object.entries(SCHEMAS)) {
    const fields = Object.keys(schema).filter((name) => {
      if (CHAIN_EXTENSIONS.has(name)) return false; // part II adds fields once it is loaded
      return name !== 'instanceNumber' || !(type in BETWEEN_SERVERS);
    });
    const start = `| \`${type}\` | ${fields.map((name) => `\`${name}\``).join(', ')} |`;
    assert.ok(
      rows.some((row) => row.startsWith(start)),
      `no row begins with: ${start}`,
    );
  }
});

test('the example links, chains and digests on the wire protocol page match the code', () => {
  const parse = (title: string) =>
    linesOfListings(WIRE_PAGE, title).map((line) => JSON.parse(line));
  const links = parse('Links');
  for (const link of links) assert.ok(isLink(link, UIDS), JSON.stringify(link));
  const chain = links
    .slice(0, 3)
    .reduce((before, link, index) => applyLink(before, link, index + 1), EMPTY_CHAIN);
  assert.deepEqual(parse('The state of the empty chain'), [EMPTY_CHAIN]);
  assert.deepEqual(parse('The state after'), [chain]);
  for (const digest of [digestOf(EMPTY_CHAIN), digestOf(chain)]) {
    assert.ok(readBookFile(WIRE_PAGE).includes(`\`${digest}\``), digest);
  }
});
