/**
 * Lets a teaching server tell a lost file from a first start. The state directory has a list of the
 * files that servers have used in it. Unlike a real server, a teaching server does not notice an
 * old copy of its file, or another directory.
 */
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { FailureWithAdvice } from '../cli/failure.ts';
import { openDirectory, syncDirectory } from './directories.ts';

const LIST_NAME = 'used-files.txt';

/**
 * Creates the file with the text `initial` if it has never existed, and lists it, both durably.
 * Throws a `Failure` if the file is listed, but missing.
 */
export function createUnlessLost(path: string, initial: string): void {
  const directory = dirname(path);
  const list = join(directory, LIST_NAME);
  const names = fs.existsSync(list) ? fs.readFileSync(list, 'utf8').split(/\r?\n/) : [];
  const isListed = names.includes(basename(path));
  if (isListed && !fs.existsSync(path)) {
    throw new FailureWithAdvice(`${path} is missing, and with it this server's votes`, [
      'To keep the data, move the file back, or leave this server stopped.',
      `To start over without any data, stop all servers, and remove ${directory}.`,
    ]);
  }
  if (!fs.existsSync(path)) appendDurably(path, initial);
  if (!isListed) appendDurably(list, `${basename(path)}\n`);
}

function appendDurably(path: string, text: string): void {
  const file = fs.openSync(path, 'a', 0o600);
  fs.appendFileSync(file, text);
  fs.fsyncSync(file);
  fs.closeSync(file);
  const directory = openDirectory(dirname(path), fs, process.platform);
  syncDirectory(directory, fs, process.platform);
  fs.closeSync(directory);
}
