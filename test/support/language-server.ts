/** Asks TypeScript's language server what an editor shows. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import type { TestContext } from 'node:test';
import { TSC } from '../tools/package/tsc.ts';
import { projectUrl } from './project.ts';

interface Message {
  readonly id?: number | string;
  readonly method?: string;
  readonly result?: unknown;
}

/** Splits the output of a language server into its messages. */
async function* readMessages(output: AsyncIterable<Buffer>): AsyncGenerator<Message> {
  let text = ''; // one character for each byte
  for await (const chunk of output) {
    text += chunk.toString('latin1');
    for (;;) {
      const [header, length] = /^Content-Length: (\d+)\r\n\r\n/.exec(text) ?? [];
      if (header === undefined || text.length < header.length + Number(length)) break;
      yield JSON.parse(text.slice(header.length, header.length + Number(length)));
      text = text.slice(header.length + Number(length));
    }
  }
}

/** Opens a file of the project with this text. Returns a function that asks about a position. */
export async function openInEditor(t: TestContext, path: string, text: string) {
  const server = spawn(process.execPath, [TSC, '--lsp', '--stdio'], {
    stdio: ['pipe', 'pipe', 'ignore'],
  });
  t.after(() => server.stdin.end());
  const messages = readMessages(server.stdout);
  const send = (message: object) => {
    const json = JSON.stringify({ jsonrpc: '2.0', ...message });
    server.stdin.write(`Content-Length: ${Buffer.byteLength(json)}\r\n\r\n${json}`);
  };
  let lastId = 0;
  const request = async (method: string, params: object) => {
    lastId += 1;
    send({ id: lastId, method, params });
    for (;;) {
      const { done, value: message } = await messages.next();
      assert.ok(!done, 'the language server has stopped');
      if (message.method === undefined) return message.result;
      if (message.id !== undefined) send({ id: message.id, result: null });
    }
  };
  await request('initialize', { processId: null, rootUri: null, capabilities: {} });
  send({ method: 'initialized', params: {} });
  const uri = projectUrl(path).href;
  const textDocument = { uri, languageId: 'typescript', version: 1, text };
  send({ method: 'textDocument/didOpen', params: { textDocument } });
  return (question: 'hover' | 'implementation', position: { line: number; character: number }) =>
    request(`textDocument/${question}`, { textDocument: { uri }, position });
}
