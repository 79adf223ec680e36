/** Prints how two workers of `node:cluster` fare with the same lock. Argument: a directory. */
import cluster from 'node:cluster';
import { once } from 'node:events';
import { lockFiles } from '../../src/io/disk/file-lock.ts';

if (cluster.isPrimary) {
  const workers = [cluster.fork(), cluster.fork()];
  const results = await Promise.all(workers.map((worker) => once(worker, 'message')));
  console.log(
    results
      .flatMap(([result]) => result)
      .sort()
      .join(', '),
  );
  for (const worker of workers) worker.kill();
} else {
  const result = await lockFiles(process.argv[2] ?? '', 'A').then(
    () => 'locked',
    () => 'refused',
  );
  process.send?.(result);
}
