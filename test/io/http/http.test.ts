/**
 * Tests every HTTP route with valid and invalid requests, and checks them against `openapi.json`.
 */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import { LeaderlessReplica } from '../../../src/epaxos/replicas.ts';
import { ClientPool } from '../../../src/io/http/client-pool.ts';
import { ROUTES } from '../../../src/io/http/routes.ts';
import type { ClientMessage } from '../../../src/messages.ts';
import { validateTraceEvent } from '../../../src/trace/events.ts';
import {
  type HttpExchange,
  keeping,
  SEEN_RESPONSES,
  SmallWatchedStore,
  startHttpFixture,
  WatchedStore,
} from '../../support/http-server.ts';
import { OPENAPI_SPEC, resolveRef } from '../../support/openapi-check.ts';

/** Options for one server of three whose peers are unreachable. */
const NO_QUORUM = { uids: ['A', 'B', 'C'], limits: { patienceMs: 600 } };
const REQUEST_ID = { 'request-id': '00000000000000aa-1-1' };
const CLOSING_REQUEST = 'GET /health HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n';

/** Returns the request that acquires the lock `job` for this owner. */
function acquireLock(owner: string): string {
  return `POST /locks/job?owner=${owner}&ms=30000`;
}

const TRANSFER = [
  { key: 'from', value: '70', if: '1' },
  { key: 'to', value: '30', if: '2' },
  { key: 'old', value: null },
  { key: '..', value: 'a "b"', if: 'none' },
  { key: 'rate', if: 'none' },
];

/**
 * Sequences of requests by test title. Each runs on a new server, so instance numbers are known.
 */
const SCENARIOS: Readonly<Record<string, readonly HttpExchange[]>> = {
  'a key is set, read and deleted; its ETag is the instance of its latest change': [
    ['GET /kv/color', '404 there is no such key'],
    ['PUT /kv/color dark "blue"\n', /^201 "1" {"key":"color","instance":1,"version":"1",/],
    ['GET /kv/color', '200 "1" dark "blue"\n'],
    ['GET /kv/color?local', '200 "1" dark "blue"\n'],
    ['HEAD /kv/color', '200 "1"'],
    ['PUT /kv/color red', /^200 "2" /],
    ['DELETE /kv/color', /^200 {"key":"color","instance":3,"version":null,/],
    ['DELETE /kv/color', 404],
    ['GET /kv/color?local=true', 404],
  ],
  'a conditional PUT or DELETE takes effect only if its precondition holds': [
    ['PUT /kv/a x', { 'if-match': '*' }, 412],
    ['PUT /kv/a x', { 'if-match': '"1"' }, '412 there is no such key'],
    ['PUT /kv/a x', { 'if-none-match': '*' }, /^201 "3"/],
    ['PUT /kv/a x', { 'if-none-match': '*' }, '412 it was changed in 3'],
    ['PUT /kv/a x', { 'if-match': '"3"' }, /^200 "5"/],
    ['PUT /kv/a x', { 'if-match': '"3"' }, '412 it was changed in 5'],
    ['PUT /kv/a x', { 'if-match': 'W/"5"' }, /^412 .* has a weak tag/],
    [
      'PUT /kv/a x',
      { 'if-match': '"x"' },
      '412 If-Match does not contain a valid version: send the ETag of the key, like "17"',
    ],
    [
      'DELETE /kv/a',
      { 'if-match': '""' },
      '412 If-Match does not contain a valid version: send the ETag of the key, like "17"',
    ],
    ['DELETE /kv/a', { 'if-match': '"3"' }, 412],
    ['PUT /kv/a x', { 'if-match': '"x,y", ,"3" ,"5",' }, /^200 "8"/],
    ['DELETE /kv/a', { 'if-match': '"8"' }, 200],
    ['DELETE /kv/a', { 'if-match': '*' }, 404],
  ],
  'a conditional GET of a key returns 304 or 412 according to its ETag': [
    ['PUT /kv/a x', 201],
    ['GET /kv/a', { 'if-none-match': '"1"' }, '304 "1"'],
    ['GET /kv/a', { 'if-none-match': '"0", W/"1"' }, '304 "1"'],
    ['GET /kv/a', { 'if-none-match': '*' }, '304 "1"'],
    ['GET /kv/a', { 'if-none-match': '"0"' }, '200 "1" x'],
    ['GET /kv/a', { 'if-match': '"1"' }, '200 "1" x'],
    ['GET /kv/a', { 'if-match': '*' }, '200 "1" x'],
    ['GET /kv/a', { 'if-match': '"0"' }, '412 it was changed in 1'],
    ['GET /kv/a', { 'if-match': 'W/"1"' }, /^412 .* has a weak tag/],
    ['GET /kv/b', { 'if-match': '*' }, 404],
  ],
  'a lock is acquired, renewed and released; its ETag is the fencing token': [
    ['GET /locks/job', 404],
    [
      acquireLock('alice'),
      /^201 "1" {"name":"job","owner":"alice","token":1,"ms":30000,"since":1,/,
    ],
    [acquireLock('alice'), /^200 "1" .*"since":2,/],
    [acquireLock('bob'), /^409 .*"detail":"held by alice, token 1",.*"owner":"alice","token":1/],
    [
      'POST /locks/job?ms=5000',
      { 'if-match': '"1"' },
      /^200 "1" {"name":"job","token":1,"ms":5000/,
    ],
    ['GET /locks/job', /^200 W\/"1" {"name":"job","owner":"alice","token":1,"ms":5000,"since":4}/],
    ['POST /locks/job?ms=5000', { 'if-match': '"999"' }, 412],
    ['DELETE /locks/job', { 'if-match': '"999"' }, 412],
    ['DELETE /locks/job', { 'if-match': '"1"' }, 200],
    ['DELETE /locks/job', { 'if-match': '"1"' }, 404],
    [acquireLock('bob'), /^201 "9"/],
  ],
  'conditional requests on a lock compare ETags with its token': [
    [acquireLock('alice'), { 'if-none-match': '*', ...REQUEST_ID }, /^201 "1"/],
    [acquireLock('alice'), { 'if-none-match': '*', ...REQUEST_ID }, /^201 "1"/],
    ['GET /locks/job', { 'if-none-match': 'W/"1"' }, '304 W/"1"'],
    ['GET /locks/job', { 'if-none-match': '"0", "1"' }, 304],
    ['GET /locks/job', { 'if-none-match': '"0"' }, 200],
    ['GET /locks/job', { 'if-match': '"1"' }, 200],
    ['GET /locks/job', { 'if-match': '*' }, 200],
    ['GET /locks/job', { 'if-match': 'W/"1"' }, 412],
    ['GET /locks/job', { 'if-match': '"0"' }, '412 held by alice, token 1'],
    // Acquiring one's own lock again renews it, unless If-None-Match asks for a new lock.
    [acquireLock('alice'), { 'if-none-match': '*' }, /^412 .*"token":1/],
    [acquireLock('bob'), { 'if-none-match': '*' }, 409],
    ['GET /locks/job', /"since":1}/],
    [acquireLock('alice'), 200],
    // For writes, the weak ETag that GET returns is accepted as the token.
    ['POST /locks/job?ms=5000', { 'if-match': 'W/"1"' }, 200],
    ['DELETE /locks/job', { 'if-match': '"1"', 'if-none-match': '*' }, 400],
    ['DELETE /locks/job', { 'if-match': 'W/"1"' }, 200],
  ],
  'a write guarded by a lock needs the current fencing token': [
    ['PUT /kv/a 1', 201],
    [acquireLock('alice'), 201],
    ['PUT /kv/b?lock=job&token=2 2', 201],
    ['PUT /kv/b?lock=job&token=1 1', '412 held by alice, token 2'],
    ['DELETE /kv/b?lock=other&token=2', 412],
    ['GET /kv/b', '200 "3" 2'],
    ['DELETE /kv/b?lock=job&token=2', 200],
    ['POST /kv?lock=job&token=1 [{"key":"b","value":"1"}]', /^412 (?!.*"change")/],
    ['POST /kv?lock=job&token=2 [{"key":"b","value":"2"}]', 200],
    ['POST /kv?lock=job&token=2 [{"key":"b","if":"none"}]', /^412 .*"change":1}/],
  ],
  'POST /kv applies several changes atomically': [
    ['PUT /kv/from 100', 201],
    ['PUT /kv/to 0', 201],
    ['PUT /kv/old x', 201],
    [`POST /kv ${JSON.stringify(TRANSFER)}`, /^200 {"instance":4,/],
    [`POST /kv ${JSON.stringify(TRANSFER)}`, /^412 .*"it was changed in 4",.*"change":1}/],
    ['GET /kv?prefix=.', /"keys":\[{"key":"\.\.","version":"4","value":"a \\"b\\""}\]/],
    ['GET /kv/from', '200 "4" 70'],
    ['GET /kv/to', '200 "4" 30'],
    ['GET /kv/old', 404],
    ['POST /kv [{"key":"a","value":"1"},{"key":"old","value":null}]', /^412 .*"change":2}/],
    ['POST /kv [{"key":"a","value":"1"},{"key":"to","if":"none"}]', /^412 .*"change":2}/],
    ['GET /kv/a', 404],
    ['POST /kv [{"key":"b","value":"1"}]', REQUEST_ID, /^200 {"instance":8,/],
    ['POST /kv [{"key":"b","value":"1"}]', REQUEST_ID, /^200 {"instance":8,/],
    ['POST /kv [{"key":"b","value":"2"}]', REQUEST_ID, 409],
  ],
  'OPTIONS lists the methods that a path allows': [
    ['OPTIONS /kv/a', '204 GET, HEAD, PUT, DELETE, OPTIONS'],
    ['OPTIONS /locks/a', '204 GET, HEAD, POST, DELETE, OPTIONS'],
    ['OPTIONS /watch', '204 GET, HEAD, OPTIONS'],
    ['OPTIONS *', '204 GET, HEAD, PUT, POST, DELETE, OPTIONS'],
    ['PUT /watch', /^405 GET, HEAD, OPTIONS .*"this path allows GET, HEAD, OPTIONS, not PUT"/],
  ],
  'a retry gets the same response, but another request with the same Request-Id gets 409': [
    ['PUT /kv/a 1', REQUEST_ID, /^201 "1"/],
    ['PUT /kv/a 2', 200],
    ['PUT /kv/a 1', REQUEST_ID, /^201 "1"/],
    ['GET /kv/a', '200 "2" 2'],
    ['DELETE /kv/a', REQUEST_ID, 409],
    [acquireLock('alice'), REQUEST_ID, 409],
    ['DELETE /locks/job', { ...REQUEST_ID, 'if-match': '"1"' }, 409],
  ],
};

for (const [title, exchanges] of Object.entries(SCENARIOS)) {
  test(title, async (t) => (await startHttpFixture(t)).assertExchanges(...exchanges));
}

const TOO_LONG_NAME = 'x'.repeat(201);
/** Invalid requests and their expected errors. */
const INVALID_REQUESTS: readonly HttpExchange[] = [
  [
    'GET /',
    /^404 {"title":"Not Found","status":404,"detail":"unknown path: see \/openapi.json"}\n$/,
  ],
  ['GET /KV/a', 404],
  ['PUT //kv/a x', 404],
  ['OPTIONS /x', 404],
  ['GET /kv/a/b', '404 unknown path; in a key, write / as %2F'],
  ['GET /kv/', /^400 .* 1 to 200 characters; for a key named \. or \.\., use GET or POST \/kv"/],
  [`PUT /kv/${TOO_LONG_NAME} x`, /^400 .* 1 to 200 characters"/],
  [`DELETE /kv/${TOO_LONG_NAME}`, /^400 .* 1 to 200 characters"/],
  ['GET /kv/%ZZ', /^400 .* a % escape that is malformed/],
  ['GET /kv/%C3', /^400 .* a % escape that is malformed/],
  ['GET /kv/%ED%A0%80', /^400 .* a % escape that is malformed/],
  ['GET /kv?prefix=%', /^400 .* a % escape that is malformed/],
  ['GET /kv/a#b', /^400 .* printable ASCII/],
  ['GET /kv/\u00e9', '400 the request is not valid HTTP'],
  ['GET /kv/a?local&local', '400 duplicate parameter "local"'],
  ['GET /kv/a?local=no', '400 the query parameter "local" must be true or false'],
  ['GET /kv/a?x=1', '400 unknown query parameter "x": this path takes only local'],
  ['PUT /kv/a?local x', '400 unknown query parameter "local": this path takes only lock, token'],
  ['GET /status?x', '400 unknown query parameter "x": this path takes none'],
  ['GET /kv?limit=0', '400 limit must be a whole number from 1 to 1000'],
  ['GET /kv?limit=1001', 400],
  ['GET /kv?limit=1e2', 400],
  ['GET /log?from=0', '400 "from" must be an instance number, 1 or higher'],
  ['GET /log?from=999999999999999999', 400],
  ['GET /watch?from=-1', /^400 .*"from must be an instance number/],
  ['GET /watch', { 'last-event-id': 'x' }, /^400 .*"Last-Event-ID must be an instance number/],
  ['PUT /kv/a x', { 'if-match': '*', 'if-none-match': '*' }, /^400 .*either If-Match or If-None/],
  ['PUT /kv/a x', { 'if-none-match': '"1"' }, /^400 .*If-None-Match must be \*/],
  ['PUT /kv/a x', { 'if-match': '1' }, '400 If-Match must be * or quoted ETags, like "17"'],
  ['PUT /kv/a x', { 'if-match': '"1" "2"' }, 400],
  ['PUT /kv/a x', { 'if-match': '"1", "' }, 400],
  ['PUT /kv/a x', { 'if-match': ', ,' }, 400],
  ['GET /kv/a', { 'if-none-match': 'x' }, /^400 .*If-None-Match must be \* or quoted ETags/],
  ['DELETE /kv/a', { 'if-none-match': '*' }, /^400 .*If-None-Match: \* is not allowed on DELETE/],
  ['PUT /kv/a x', { 'request-id': '9F86D081884C7D65-1-1' }, /^400 .*lowercase/],
  ['PUT /kv/a x', { 'request-id': 'x' }, /^400 .*Request-Id must be like .*16 lowercase hex/],
  [
    'GET /kv/a x',
    { 'content-length': '1' },
    '400 GET takes no body on this path: send the request without one',
  ],
  [
    'GET /kv/a x',
    { 'transfer-encoding': 'chunked' },
    '400 GET takes no body on this path: send the request without one',
  ],
  [
    'DELETE /kv/a x',
    { 'content-length': '1' },
    '400 DELETE takes no body on this path: send the request without one',
  ],
  ['PATCH /kv/a x', /^501 .*unsupported method PATCH/],
  ['PROPFIND /kv', 501],
  [`PUT /kv/a ${'x'.repeat(32_769)}`, '413 the request body must be at most 32768 bytes'],
  [`PUT /kv/a ${' '.repeat(32_768)}`, /^413 .*command has 32780 bytes/],
  ['PUT /kv/a x', { 'content-encoding': 'gzip' }, /^415 .*send the value unencoded/],
  ['PUT /kv/a x', { 'content-type': 'a/b; charset=utf-16' }, /^415 .*unsupported charset utf-16/],
  ['POST /locks/job?ms=5000', /^400 .*has 1 to 64 printable/],
  [`POST /locks/${TOO_LONG_NAME}?owner=a&ms=5000`, /^400 .*has 1 to 64 printable/],
  ['GET /locks/a%20b', /^400 .*has 1 to 64 printable/],
  ['POST /locks/job?owner=a', /^400 .*held for 100 to 86400000 ms/],
  ['POST /locks/job?owner=a&ms=31536000000', /^400 .*held for 100 to 86400000 ms/],
  ['POST /locks/job?ms=5000', { 'if-match': '*' }, /^400 .*If-Match must be one lock token/],
  ['DELETE /locks/job', /^400 .*send its token in If-Match/],
  ['DELETE /locks/a%20b', { 'if-match': '"1"' }, /^400 .*has 1 to 64 printable/],
  ['DELETE /kv/a?lock=job', /^400 .*lock and token must be given together/],
  ['DELETE /kv/a?token=1', /^400 .*lock and token must be given together/],
  ['DELETE /kv/a?lock=job&token=x', /^400 .*a token is the number/],
  [
    'DELETE /kv/a?lock=job&token=1',
    { 'if-match': '"1"' },
    /^400 .*a version condition or a lock token/,
  ],
  ['POST /kv a=1', /^400 .*the body is not JSON/],
  ['POST /kv {}', /^400 .*must be a non-empty list of changes/],
  ['POST /kv []', /^400 .*must be a non-empty list of changes/],
  ['POST /kv [1]', /^400 .*"change 1: expected an object like/],
  [
    'POST /kv [{"value":"1"}]',
    /^400 .*"change 1: \\"key\\" must be a string of 1 to 200 characters/,
  ],
  [
    'POST /kv [{"key":"","value":"1"}]',
    /^400 .*"change 1: \\"key\\" must be a string of 1 to 200 char/,
  ],
  ['POST /kv [{"key":"a","value":1}]', /^400 .*"change 1: \\"value\\" must be a string/],
  [
    'POST /kv [{"key":"a","value":"1"},{"key":"b"}]',
    /^400 .*"change 2: only \\"key\\" is given: add \\"value\\", \\"if\\" or both/,
  ],
  ['POST /kv [{"key":"a","value":"1","x":1}]', /^400 .*"change 1: unknown field \\"x\\": /],
  ['POST /kv [{"key":"a","value":"1","if":17}]', /^400 .*"change 1: \\"if\\" must be a version/],
  ['POST /kv [{"key":"a","value":"1","if":"x"}]', /^400 .*"change 1: \\"if\\" must be a version/],
  ['POST /kv [{"key":"a\\ud800","value":"1"}]', /^400 .*an unpaired surrogate/],
  ['POST /kv [{"key":"a","value":"\\udc00"}]', /^400 .*an unpaired surrogate/],
  ['POST /kv [{"key":"a","value":"1"},{"key":"a","value":null}]', /^400 .*the key \\"a\\" twice/],
  ['POST /kv []', { 'if-match': '*' }, /^400 .*use \\"if\\" in each change/],
  ['POST /kv []', { 'if-none-match': '*' }, /^400 .*use \\"if\\" in each change/],
  // The escaped command is four times as long as the value, and so exceeds the limit.
  [`POST /kv [{"key":"a","value":"${'\\"'.repeat(10_000)}"}]`, 413],
];

test('an invalid HTTP request changes nothing, and its response names the error', async (t) => {
  const server = await startHttpFixture(t);
  await server.set(['a', '1']);
  const before = server.replica.digest;
  await server.assertExchanges(...INVALID_REQUESTS);
  const invalidUtf8 = await server.request('PUT', '/kv/a', {}, Buffer.from([0xff]));
  assert.deepEqual(
    [invalidUtf8.status, invalidUtf8.json.detail],
    [400, 'the request body is not valid UTF-8'],
  );
  const tunnel = await server.raw('CONNECT a:1 HTTP/1.1\r\n\r\n');
  assert.match(tunnel, /^HTTP\/1.1 405 .*\r\nallow: GET, HEAD, PUT, POST, DELETE, OPTIONS\r\n/s);
  assert.equal(server.replica.digest, before);
});

suite('The HTTP key-value API', () => {
  test('a response has content length, content type, instance and cache headers', async (t) => {
    const server = await startHttpFixture(t);
    await server.set(['a', 'é'], ['b', '2']);
    const { headers } = await server.request('HEAD', '/kv/a');
    assert.equal(headers['content-length'], '2');
    assert.equal(headers['content-type'], 'text/plain; charset=utf-8');
    assert.equal(headers['paxos-instance'], '2');
    assert.equal(headers['cache-control'], 'no-store');
  });

  test('keys and values can contain any text', async (t) => {
    const server = await startHttpFixture(t);
    const texts = ['a b', 'a/b', '"', '\\', '__proto__', 'if', 'é☃𝒳', '…', '\0', '%', '\n', '.'];
    for (const text of [...texts, 'x'.repeat(200), '\0'.repeat(200), '😀'.repeat(200)]) {
      const key = encodeURIComponent(text);
      await server.assertExchanges([`PUT /kv/${key} ${text}`, 201]);
      assert.equal((await server.request('GET', `/kv/${key}`)).text, text);
      const { json } = await server.request('GET', `/kv?prefix=${key}`);
      assert.deepEqual([json.keys[0].key, json.keys[0].value], [text, text]);
    }
    await server.assertExchanges(['PUT /kv/empty ', 201], ['GET /kv/empty', /^200 "\d+"$/]);
  });

  test('a PUT body is decoded with the charset that Content-Type declares', async (t) => {
    const server = await startHttpFixture(t);
    const latin = Buffer.from('caf\u00e9', 'latin1');
    const greek = Buffer.from([0xe1, 0xe2]);
    for (const [charset, body, value] of [
      ['ISO-8859-1', 'blue', 'blue'],
      ['"iso-8859-1"', latin, 'caf\u00e9'],
      ['windows-1252', latin, 'caf\u00e9'],
      ['windows-1252', Buffer.from([0xff, 0x80, 0x81, 0x93, 0x9f]), 'ÿ€\x81“Ÿ'],
      ['ISO-8859-7', greek, 'αβ'],
      ['utf8', 'caf\u00e9', 'caf\u00e9'],
      ['utf-8', '\ufeffx', '\ufeffx'],
    ] as const) {
      const headers = { 'content-type': `text/plain; charset=${charset}` };
      assert.ok((await server.request('PUT', '/kv/a', headers, body)).status < 300, charset);
      assert.equal((await server.request('GET', '/kv/a')).text, value);
    }
  });

  test('a transaction with a field of the wrong type gets 400', async (t) => {
    const server = await startHttpFixture(t);
    for (const wrong of ['1', 'true', '{"toString":1}', '['.repeat(15_000) + ']'.repeat(15_000)]) {
      for (const start of ['"key"', '"key":"a","value"', '"key":"a","if"']) {
        await server.assertExchanges([`POST /kv [{${start}:${wrong}}]`, 400]);
      }
    }
  });

  test('keys are listed page by page', async (t) => {
    const server = await startHttpFixture(t);
    await server.set(['b', '1'], ['a b', '2'], ['ba', ''], ['c', '4'], ['…', '…'], ['b!', '6']);
    for (const [query, instance, keys, next] of [
      ['', 6, ['a b', 'b', 'b!', 'ba', 'c', '…'], null],
      ['?prefix=b', 6, ['b', 'b!', 'ba'], null],
      ['?prefix=a+b', 6, ['a b'], null],
      ['?prefix=a%20', 6, ['a b'], null],
      ['?prefix=x', 6, [], null],
      ['?limit=2', 6, ['a b', 'b'], 'b!since=6'],
      ['?limit=2&after=b', 6, ['b!', 'ba'], 'ba!since=6'],
      ['?limit=2&after=c&local', 6, ['…'], null],
      // The next page reports the first page's instance, so that a watch from there misses no
      // change.
      ['?limit=1&after=b!since=5', 5, ['b!'], 'b!!since=5'],
      ['?limit=1&after=b!%21since%3D5', 5, ['ba'], 'ba!since=5'],
    ] as const) {
      const { json } = await server.request('GET', `/kv${query}`);
      const names = json.keys.map(({ key }: { key: string }) => key);
      assert.deepEqual([json.instance, names, json.next], [instance, keys, next], query);
    }
  });

  test('a value at the size limit is stored, and one byte more gets 413', async (t) => {
    const server = await startHttpFixture(t);
    for (const value of ['x'.repeat(32_768 - 8), ' '.repeat(32_768 - 12)]) {
      assert.ok((await server.request('PUT', '/kv/a', {}, value)).status < 300);
      await server.assertExchanges([`PUT /kv/a ${value}x`, 413]);
      assert.equal((await server.request('GET', '/kv/a')).text, value);
      assert.equal((await server.request('GET', '/kv')).json.keys[0].value, value);
    }
  });

  test('after a floor, versions and tokens are above it, and 201 still means new', async (t) => {
    const server = await startHttpFixture(t);
    server.turns.run(() => server.replica.submit('floor 1000'));
    await server.assertExchanges(
      ['PUT /kv/a 1', /^201 "1001"/],
      ['PUT /kv/a 2', { 'if-match': '"1001"' }, /^200 "1002"/],
      ['POST /locks/job?owner=bob&ms=60000', /^201 "1003"/],
      ['POST /locks/job?owner=bob&ms=60000', /^200 "1003"/],
      ['PUT /kv/a?lock=job&token=1003 3', 200],
    );
  });

  test('after an import, an old Request-Id has no effect, and one from GET /kv works', async (t) => {
    const server = await startHttpFixture(t);
    server.turns.run(() => server.replica.submit('import 1'));
    const { instance } = (await server.request('GET', '/kv')).json;
    await server.assertExchanges(
      ['PUT /kv/a old', REQUEST_ID, /^503 .*no longer remembers/],
      ['PUT /kv/a new', { 'request-id': `00000000000000bb-${instance}-1` }, 201],
      ['POST /locks/job?owner=bob&ms=60000', new RegExp(`^201 .*"since":${instance + 2}`)],
      ['GET /locks/job', new RegExp(`"since":${instance + 2}`)],
    );
  });

  test('a full store answers 507, and a retry succeeds after deletes', async (t) => {
    const server = await startHttpFixture(t, { memoryBytes: 1_000_000 });
    const statuses = new Set<number>();
    for (let key = 0; key < 8; key += 1) {
      statuses.add((await server.request('PUT', `/kv/k${key}`, {}, 'x'.repeat(30_000))).status);
    }
    assert.deepEqual([...statuses], [201, 507]);
    const value = 'x'.repeat(10_000);
    const { requestId } = (await server.request('PUT', '/kv/b', {}, value)).json;
    const retry = { 'request-id': requestId };
    await server.assertExchanges(
      [`POST /kv [{"key": "a", "value": "${value}"}]`, /^507 .*"A says: the store is full/],
      [`PUT /kv/b ${value}`, retry, /^507 .*"outcome":"unknown"/],
      ['GET /kv/k0', 200],
      ['DELETE /kv/k0', 200],
      ['DELETE /kv/k1', 200],
      ['POST /kv [{"key": "a", "value": "1"}]', 200],
      [`PUT /kv/b ${value}`, retry, 201],
    );
  });
});

suite('when the HTTP server cannot complete a request,', () => {
  test('the status is 503, and a write reports an unknown outcome and its id', async (t) => {
    const server = await startHttpFixture(t, NO_QUORUM);
    const [put] = await Promise.all([
      server.request('PUT', '/kv/a', {}, 'x'),
      server.assertExchanges([
        'GET /kv/a',
        /^503 .*"no quorum has confirmed the read within 600 ms \(/,
      ]),
      server.assertExchanges([
        'GET /kv',
        /^503 .*"no quorum has confirmed the read within 600 ms \(/,
      ]),
      server.assertExchanges([
        'GET /health',
        /^503 .*"1 of 3 servers can vote with this one, which is not a quorum"/,
      ]),
    ]);
    const deletion = await server.request('DELETE', '/kv/a');
    for (const { status, headers, json } of [put, deletion]) {
      assert.deepEqual([status, headers['retry-after'], json.outcome], [503, '1', 'unknown']);
      assert.match(json.detail, /^after 600 ms the outcome is unknown \(.*\): retry with the same/);
      assert.equal(headers['request-id'], json.requestId);
    }
    // Each write uses its own client id. Otherwise the first one could not be retried.
    assert.notEqual(deletion.json.requestId.slice(0, 16), put.json.requestId.slice(0, 16));
    // The server still answers local reads, without asking the master.
    Object.defineProperty(server.replica, 'master', { value: 'B' });
    await server.assertExchanges(['GET /kv/a?local', 404], ['GET /status', /"waiting":[1-9]/]);
  });

  test('a write that times out before it is submitted reports "no effect"', async (t) => {
    const server = await startHttpFixture(t, { ...NO_QUORUM, limits: { patienceMs: 200 } });
    const changes = Array.from({ length: 60 }, () => server.request('PUT', '/kv/a', {}, 'x'));
    const outcomes = (await Promise.all(changes)).map(({ json }) => json.outcome);
    assert.ok(outcomes.includes('no effect'));
  });

  test('a request is not applied if its client’s entry may have been evicted', async (t) => {
    const server = await startHttpFixture(t, {
      replicaClass: TwoClientStore,
      limits: { patienceMs: 500 },
    });
    const requestIdOf = (client: string) => ({ 'request-id': `00000000000000${client}-1-1` });
    await server.assertExchanges(
      ['PUT /kv/a aa', requestIdOf('aa'), 201],
      ['PUT /kv/a bb', requestIdOf('bb'), 200],
      ['PUT /kv/a cc', requestIdOf('cc'), 200],
    );
    const before = server.replica.digest;
    // The request of aa was applied earlier, and that of dd never was. Neither is applied now.
    await server.assertExchanges(
      ['PUT /kv/a aa', requestIdOf('aa'), /^503 .*read the key or lock, and use a new/],
      [
        'PUT /kv/a dd',
        requestIdOf('dd'),
        /^503 .*"outcome":"unknown","requestId":"00000000000000dd-1-1"/,
      ],
    );
    assert.equal(server.replica.digest, before);
    await server.assertExchanges(
      ['PUT /kv/a cc', requestIdOf('cc'), 200],
      // After a client's next request, the store has forgotten the earlier answer too.
      ['PUT /kv/b x', { 'request-id': '00000000000000cc-1-2' }, 201],
      ['PUT /kv/a cc', requestIdOf('cc'), /^503 .*read the key or lock, and use a new/],
    );
    const { headers } = await server.request('PUT', '/kv/a', requestIdOf('cc'), 'cc');
    assert.equal(headers['retry-after'], undefined, 'no retry can succeed');
  });

  test('a duplicate of a request in flight has an unknown outcome', async (t) => {
    const server = await startHttpFixture(t, NO_QUORUM);
    const ask = () => server.request('PUT', '/kv/a', REQUEST_ID, '1');
    const [first, second] = await Promise.all([ask(), ask()]);
    assert.deepEqual([first.json.outcome, second.json.outcome], ['unknown', 'unknown']);
    assert.equal((await ask()).status, 503);
  });

  test('a server that has not started yet answers 503', async (t) => {
    const server = await startHttpFixture(t, { isClosed: true });
    await server.assertExchanges(['GET /kv/a', '503 this server has not started yet']);
  });
});

suite('the client pool of the HTTP server', () => {
  const answer = { type: 'answered', instanceNumber: 1, answer: 'done' } as const;
  const pickServer = () => 'A';
  const getOpenInstance = () => 1;

  test('reuses client ids until the cluster membership changes', async () => {
    const clientIds = new Set<string>();
    let uids = ['A'];
    const send = (to: Uid, message: ClientMessage) => {
      const requestId = 'requestId' in message ? message.requestId : '';
      clientIds.add(requestId.slice(0, 16));
      queueMicrotask(() => clients.receive(to, { ...answer, requestId }));
    };
    const clients = new ClientPool(() => uids, pickServer, getOpenInstance, send);
    const ask = () =>
      clients.sendRequest({ type: 'request', value: 'set a 1' }, { timeoutMs: 1_000 });
    await ask();
    await ask();
    assert.equal(clientIds.size, 1);
    uids = ['A', 'B']; // the existing client knows only the old members
    await ask();
    assert.equal(clientIds.size, 2);
  });

  test('queues a request if another client id would overflow the client table', async () => {
    const sent: ClientMessage[] = [];
    const uids = Array(5_000).fill('A');
    const send = (_to: Uid, message: ClientMessage) => sent.push(message);
    const clients = new ClientPool(() => uids, pickServer, getOpenInstance, send);
    const ask = () =>
      clients.sendRequest({ type: 'request', value: 'set a 1' }, { timeoutMs: 100 });
    const [first, second] = await Promise.all([ask(), ask()]);
    assert.deepEqual([first.outcome, second.outcome], ['unknown', 'not asked']);
    assert.equal(sent.length, 1);
  });
});

test('a leaderless store serves keys and locks, but not /watch or /log', async (t) => {
  const replicaClass = LeaderlessReplica as unknown as typeof WatchedStore;
  const server = await startHttpFixture(t, { replicaClass });
  await server.assertExchanges(
    ['PUT /kv/a 1', REQUEST_ID, 201],
    ['PUT /kv/a 1', 200],
    ['DELETE /kv/a', REQUEST_ID, 409],
    ['GET /kv/a', 200],
    ['GET /kv', 200],
    ['GET /watch', 501],
    ['GET /log', 501],
    ['PUT /kv/a 2', /"instance":null,"version":"3"/], // no instance numbers here
    [acquireLock('bob'), 201],
  );
});

test('a leaderless store refuses If-None-Match on a lock, and leaves the lock free', async (t) => {
  const replicaClass = LeaderlessReplica as unknown as typeof WatchedStore;
  const server = await startHttpFixture(t, { replicaClass });
  await server.assertExchanges(
    [acquireLock('bob'), { 'if-none-match': '*' }, /^501 .*an owner name of its own/],
    ['GET /locks/job', 404],
    ['PUT /kv/a 1', { 'if-none-match': '*' }, 201],
    ['PUT /kv/a 2', { 'if-none-match': '*' }, 412],
  );
});

test('a byte order mark is skipped before JSON, and kept in a value', async (t) => {
  const server = await startHttpFixture(t);
  await server.assertExchanges(
    ['POST /kv \ufeff[{"key": "a", "value": "\ufeff1"}]\r\n', 200],
    ['GET /kv/a', '200 "1" \ufeff1'],
  );
});

test('a body that is chunked and empty counts as no body', async (t) => {
  const server = await startHttpFixture(t);
  const chunked = { 'transfer-encoding': 'chunked' };
  await server.assertExchanges(
    ['PUT /kv/a', chunked, 201],
    ['GET /kv/a', chunked, '200 "1"'],
    ['DELETE /kv/a x', chunked, 400],
    ['DELETE /kv/a', chunked, 200],
    [acquireLock('bob'), chunked, 201],
  );
});

test('every GET route answers HEAD with the same headers and no body', async (t) => {
  const server = await startHttpFixture(t);
  await server.assertExchanges(['PUT /kv/a 1', 201], ['POST /locks/a?owner=b&ms=60000', 201]);
  const varyingHeaders = /^(?:date|connection|keep-alive|content-length|transfer-encoding)$/;
  const stableHeaders = (headers: object) =>
    Object.entries(headers).filter(([name]) => !varyingHeaders.test(name));
  for (const { path } of ROUTES.filter(({ method }) => method === 'GET')) {
    const url = path.replace(/\{\w+\}/, 'a');
    const get = await server.open('GET', url);
    get.destroy();
    const head = await server.request('HEAD', url);
    assert.deepEqual([head.status, head.text], [200, ''], path);
    assert.deepEqual(stableHeaders(head.headers), stableHeaders(get.headers), path);
  }
});

suite('the HTTP server', () => {
  test('serves the retained log at /log, and 410 for compacted links', async (t) => {
    const server = await startHttpFixture(t, { replicaClass: SmallWatchedStore });
    for (let number = 1; number <= 10; number += 1) await server.set(['a', `${number}`]);
    await server.waitForCompaction();
    const { instanceNumber, firstKept } = server.replica;
    const { json } = await server.request('GET', '/log?limit=1000');
    assert.deepEqual([json.server, json.firstKept, json.open], ['A', firstKept, instanceNumber]);
    assert.equal(json.links.length, instanceNumber - firstKept);
    assert.deepEqual(json.links.at(-1).link.update, 'set a 10');
    const part = await server.request('GET', `/log?from=${firstKept + 1}&limit=1`);
    assert.deepEqual(part.json.links, json.links.slice(1, 2));
    await server.assertExchanges(
      [`GET /log?from=${firstKept - 1}`, new RegExp(`^410 .*"firstKept":${firstKept}}`)],
      [`GET /log?from=${instanceNumber + 5}`, /"links":\[\]/],
    );
    Object.defineProperty(server.replica, 'linksFrom', { value: null });
    await server.assertExchanges(['GET /log', /^500 .*"internal error: /], ['GET /health', 200]);
  });

  test('limits a /log response to about 1 MB', async (t) => {
    const server = await startHttpFixture(t);
    const value = 'x'.repeat(32_000);
    for (let number = 1; number <= 40; number += 1) await server.set(['a', value]);
    const { text, json } = await server.request('GET', '/log?limit=1000');
    assert.ok(text.length < 1_100_000 && json.links.length < 35);
  });

  test('serves /status, /metrics and /health', async (t) => {
    const server = await startHttpFixture(t);
    await server.set(['a', '1']);
    const { json } = await server.request('GET', '/status');
    const { instanceNumber, digest } = server.replica;
    assert.deepEqual(
      [json.server, json.cluster, json.instanceNumber, json.log.digest, json.log.size],
      ['A', 'A with a store', instanceNumber, digest, '1 key'],
    );
    await server.assertExchanges(
      ['GET /health', '200 {"server":"A","reached":["A"]}\n'],
      ['GET /health', { host: 'a.example' }, 421],
    );
    const { text, headers } = await server.request('GET', '/metrics');
    assert.equal(headers['content-type'], 'text/plain; version=0.0.4');
    const samples = text.split('\n').filter((line) => line !== '' && !line.startsWith('#'));
    for (const sample of samples) assert.match(sample, /^[a-z_]+(\{[^ ]*\})? [0-9.]+$/);
    for (const sample of [
      `paxos_open_instance ${instanceNumber}`,
      'paxos_http_requests_total{method="PUT",route="/kv/{key}",status="201"} 1',
      'paxos_http_connections 1', // this connection
      'paxos_http_rejected_total 1',
      'paxos_http_asking 0',
      'paxos_is_master 0',
      'paxos_vote_suspended 0',
      'paxos_knows_master 0',
      'paxos_master_changes_total 0',
      'paxos_http_request_duration_seconds_bucket{method="PUT",route="/kv/{key}",le="+Inf"} 1',
      'paxos_http_request_duration_seconds_count{method="PUT",route="/kv/{key}"} 1',
    ]) {
      assert.ok(samples.includes(sample), sample);
    }
  });

  test('is healthy only if a quorum of the current voters answers', async (t) => {
    const server = await startHttpFixture(t, NO_QUORUM);
    const setVoters = (...uids: Uid[]) =>
      Object.defineProperty(server.replica, 'uids', { value: uids, configurable: true });
    setVoters('A');
    await server.assertExchanges(['GET /health', 200]);
    setVoters('D');
    await server.assertExchanges(['GET /health', /^503 .*"0 of 1 servers can vote/]);
  });

  test('records its requests and replies in the trace, as for a UDP client', async (t) => {
    const server = await startHttpFixture(t);
    await server.set(['a', '1']);
    const traced = server.events.flatMap((event) => {
      if (event.event !== 'receive' && event.event !== 'reply') return [];
      return [`${event.event} ${event.message.type}`];
    });
    assert.deepEqual(traced, [
      'receive reach',
      'reply reached',
      'receive request',
      'reply answered',
    ]);
    for (const event of server.events) assert.equal(validateTraceEvent(event), null);
  });
});

suite('HTTP access control', () => {
  const token = 'correct-horse-battery';
  const validAuth = { authorization: `Bearer ${token}` };
  const origin = 'https://app.example';
  const origins = [origin, 'http://localhost:5173'];
  const preflightHeaders = {
    origin,
    'access-control-request-method': 'PUT',
    'sec-fetch-site': 'cross-site',
  };

  test('requires a configured token, and then accepts any Host', async (t) => {
    const server = await startHttpFixture(t, { token });
    for (const authorization of ['', `Bearer ${token}x`, 'Bearer', `Basic ${token}`]) {
      const { status, headers } = await server.request('GET', '/status', { authorization });
      const error = authorization === '' ? '' : ', error="invalid_token"';
      assert.equal(headers['www-authenticate'], `Bearer realm="paxos"${error}`);
      assert.equal(status, 401);
    }
    await server.assertExchanges(
      ['GET /nowhere', 401],
      ['GET /watch', 401],
      ['GET /metrics', 401],
      ['PUT /kv/a x', 401],
      ['PUT /kv/a x', validAuth, 201],
      ['GET /kv/a', { ...validAuth, host: 'a.example', origin: 'http://a.example' }, 200],
    );
    assert.ok(server.rejects.some((reason) => /^HTTP: a token is needed/.test(reason)));
    assert.ok(!JSON.stringify(server.events).includes(token));
  });

  test('answers /health without the token, with nothing but the status', async (t) => {
    for (const [status, options] of [
      [200, {}],
      [503, { isClosed: true }],
    ] as const) {
      const server = await startHttpFixture(t, { token, ...options });
      for (const method of ['GET', 'HEAD']) {
        const answer = await server.request(method, '/health', { host: 'a.example' });
        assert.deepEqual([answer.status, answer.headers['content-length']], [status, '0']);
      }
      await server.assertExchanges(
        ['GET /health', validAuth, new RegExp(`^${status} {`)],
        ['GET /health', { authorization: 'Bearer wrong' }, 401],
        ['GET /health/../status', 401],
      );
    }
  });

  test('accepts only a loopback Host header if no token is set', async (t) => {
    const server = await startHttpFixture(t);
    const { port } = server;
    for (const host of ['localhost', `127.0.0.1:${port}`, `[::1]:${port}`, 'LOCALHOST:1']) {
      await server.assertExchanges(['GET /health', { host }, 200]);
    }
    for (const host of ['a.example', '10.0.0.1', 'localhost.a.example:8001', 'localhost@a']) {
      await server.assertExchanges([
        'GET /health',
        { host },
        /^421 .*must be localhost or a loopback address: /,
      ]);
    }
    const proxied = 'GET http://a.example/health HTTP/1.1\r\nhost: localhost\r\n\r\n';
    assert.match(await server.raw(proxied + CLOSING_REQUEST), /^HTTP\/1.1 421 /);
  });

  test('rejects cross-site requests with 403 if no token is set', async (t) => {
    const server = await startHttpFixture(t);
    const others = ['http://a.example', 'null', 'http://localhost.a.example', 'a:localhost'];
    for (const other of others)
      await server.assertExchanges([acquireLock('page'), { origin: other }, 403]);
    await server.assertExchanges(
      [acquireLock('page'), { 'sec-fetch-site': 'cross-site' }, /^403 {"title":"Forbidden"/],
      ['GET /watch', { origin: 'null' }, 403],
    );
    const reason =
      'HTTP: this server has no token, so it refuses cross-site requests: ' +
      'start it with --http-allow-origin or --http-token-file';
    assert.deepEqual(server.rejects, Array(6).fill(reason));
    await server.assertExchanges(
      ['GET /locks/job', 404],
      ['GET /health', { origin: 'http://[::1]:8001' }, 200],
      ['GET /health', { origin: 'https://127.0.0.1' }, 200],
      [
        acquireLock('page'),
        { origin: 'http://localhost:3000', 'sec-fetch-site': 'same-site' },
        201,
      ],
    );
  });

  test('answers preflights and sends CORS headers for an allowed origin', async (t) => {
    for (const auth of [{}, validAuth]) {
      const server = await startHttpFixture(t, {
        origins,
        token: auth === validAuth ? token : null,
      });
      // Browsers send no token with a preflight.
      const preflight = await server.request('OPTIONS', '/kv/a', preflightHeaders);
      assert.equal(preflight.status, 204);
      assert.equal(preflight.headers['access-control-allow-origin'], origin);
      assert.match(`${preflight.headers['access-control-allow-methods']}`, /\bPUT\b/);
      assert.match(
        `${preflight.headers['access-control-allow-headers']}`,
        /Authorization.*If-Match/,
      );
      const pageHeaders = { ...auth, origin, 'sec-fetch-site': 'cross-site' };
      const put = await server.request('PUT', '/kv/a', pageHeaders, '1');
      assert.equal(put.status, 201);
      const get = await server.request('GET', '/kv/b', pageHeaders);
      const watchResponse = await server.open('GET', '/watch', pageHeaders);
      watchResponse.destroy();
      for (const { headers } of [put, get, watchResponse]) {
        assert.equal(headers['access-control-allow-origin'], origin);
        assert.match(`${headers['access-control-expose-headers']}`, /ETag/);
        assert.equal(headers['vary'], 'Origin');
      }
      // Only the OPTIONS preflight is exempt from the token.
      await server.assertExchanges([
        'DELETE /kv/a',
        preflightHeaders,
        auth === validAuth ? 401 : 200,
      ]);
    }
  });

  test('rejects other origins, and sends no CORS headers by default', async (t) => {
    const server = await startHttpFixture(t, { origins });
    for (const other of ['https://app.example.org', 'http://app.example', 'null']) {
      await server.assertExchanges(['OPTIONS /kv/a', { ...preflightHeaders, origin: other }, 403]);
      const { status, headers } = await server.request('PUT', '/kv/a', { origin: other }, '1');
      const allowed = headers['access-control-allow-origin'];
      assert.deepEqual([status, allowed, headers['vary']], [403, undefined, 'Origin']);
    }
    const withoutCors = await startHttpFixture(t);
    const { headers } = await withoutCors.request('GET', '/kv', {
      origin: 'http://localhost:5173',
    });
    assert.equal(headers['access-control-allow-origin'] ?? headers['vary'], undefined);
  });
});

suite('openapi.json', () => {
  const operations = Object.entries(OPENAPI_SPEC.paths).flatMap(
    ([path, { parameters, ...methods }]) =>
      Object.entries(methods).map(([method, operation]) => {
        return { method: method.toUpperCase(), path, ...operation };
      }),
  );

  test('names all routes and their query parameters', async (t) => {
    const server = await startHttpFixture(t);
    assert.deepEqual((await server.request('GET', '/openapi.json')).json, OPENAPI_SPEC);
    const described = operations.map(({ method, path, parameters = [] }) => {
      const query = parameters
        .filter((parameter) => parameter.in === 'query')
        .map(({ name }) => name);
      return `${method} ${path} ${query.sort()}`;
    });
    const routes = ROUTES.map(({ method, path, query }) => `${method} ${path} ${query.toSorted()}`);
    assert.deepEqual(described.sort(), routes.sort());
  });

  test('describes exactly the fields of /status', async (t) => {
    const { json } = await (await startHttpFixture(t)).request('GET', '/status');
    const { Status } = OPENAPI_SPEC.components.schemas;
    for (const [report, schema] of [
      [json, Status],
      [json.log, Status?.properties?.['log']],
    ]) {
      const names = Object.keys(report).sort();
      assert.deepEqual(schema?.required?.toSorted(), names);
      assert.deepEqual(Object.keys(schema?.properties ?? {}).sort(), names);
    }
    assert.ok(!Object.keys(json).some((name) => name in json.log));
  });

  test('contains no broken reference', () => {
    const references = JSON.stringify(OPENAPI_SPEC).match(/(?<="\$ref":")[^"]+/g) ?? [];
    assert.ok(references.length > 20);
    for (const $ref of references) assert.ok(resolveRef({ $ref }), $ref);
  });

  test('lists every HTTP status that the tests received, and no unused one', async (t) => {
    const seenEarlier = [...SEEN_RESPONSES];
    SEEN_RESPONSES.clear(); // this test must reach each status itself, so that it can run alone
    for (const exchanges of Object.values(SCENARIOS)) {
      await (await startHttpFixture(t)).assertExchanges(...exchanges);
    }
    const server = await startHttpFixture(t, { replicaClass: keeping(1) });
    await server.set(['a', '1'], ['a', '2']);
    await server.assertExchanges(['GET /watch?from=0', 410]);
    (await server.open('GET', '/watch')).destroy();
    for (const path of ['/log', '/status', '/metrics', '/health', '/openapi.json']) {
      await server.request('GET', path);
    }
    await server.assertExchanges(
      ['PUT /kv/a 3', REQUEST_ID, 200],
      ['PUT /kv/b 3', REQUEST_ID, 409],
    );
    const compacted = await startHttpFixture(t, { replicaClass: SmallWatchedStore });
    for (let number = 1; number <= 10; number += 1) await compacted.set(['a', `${number}`]);
    await compacted.waitForCompaction();
    await compacted.assertExchanges(['GET /log?from=1', 410]);
    const full = await startHttpFixture(t, { memoryBytes: 1_000_000 });
    for (const key of 'abcdefgh') await full.request('PUT', `/kv/${key}`, {}, 'x'.repeat(30_000));
    await full.assertExchanges([`POST /kv [{"key": "z", "value": "${'x'.repeat(10_000)}"}]`, 507]);
    const described = operations.flatMap(({ method, path, responses }) =>
      Object.keys(responses).map((status) => `${method} ${path} ${status}`),
    );
    const isFromRoute = (seen: string) => !/ none | 405$|^(?:OPTIONS|PATCH|PROPFIND) /.test(seen);
    for (const seen of [...seenEarlier, ...SEEN_RESPONSES].filter(isFromRoute))
      assert.ok(described.includes(seen), seen);
    // Every route may answer with these, so it is enough that some did.
    const unseen = described.filter(
      (entry) => !SEEN_RESPONSES.has(entry) && !/ (40[0138]|41[357]|421|431|50[0135])$/.test(entry),
    );
    assert.deepEqual(unseen, []);
  });
});

/** Remembers the requests of only two clients. */
class TwoClientStore extends WatchedStore {
  protected override get maxRememberedClients(): number {
    return 2;
  }
}
