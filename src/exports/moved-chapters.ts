/** The current path of each chapter that has moved, by its old path from the project's root. */
export const MOVED_CHAPTERS: Readonly<Record<string, string>> = {
  'src/diagram/README.adoc': 'src/learn/diagram/README.adoc',
  'src/leaderless/README.adoc': 'src/beyond/leaderless/README.adoc',
  'src/log/README.adoc': 'src/beyond/store/README.adoc',
  'src/node/README.adoc': 'src/docs/operations.adoc',
  'src/node/http/README.adoc': 'src/beyond/http/README.adoc',
  'src/playground/README.adoc': 'src/learn/playground/README.adoc',
  'src/simulation/README.adoc': 'src/learn/simulation/README.adoc',
  'src/store/README.adoc': 'src/beyond/store/README.adoc',
  'src/store/keeping-a-cluster.adoc': 'src/docs/operations.adoc',
  'src/beyond/store/keeping-a-cluster.adoc': 'src/docs/operations.adoc',
  'src/shell/README.adoc': 'src/docs/operations.adoc',
  'src/shell/containers.adoc': 'src/docs/containers.adoc',
  'test/README.adoc': '.github/CONTRIBUTING.adoc',
  'test/formats.adoc': 'src/docs/compatibility.adoc',
  'test/platforms.adoc': 'src/docs/platforms.adoc',
};
