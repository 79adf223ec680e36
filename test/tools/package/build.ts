/**
 * Builds the package's `dist/` folder: the JavaScript of the programs and entry points, in the
 * layout of the project, and the entry points' types.
 *
 * npm runs this as `prepare`: before it packs, when it installs from git, and after `npm ci`. pnpm
 * prepares a git URL like a checkout, where a failed build is tolerated. It then runs `prepack`,
 * which tries again if the build is missing.
 */
import '../../../src/io/cli/check-node-version.ts';
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { describeError } from '../../../src/io/cli/failure.ts';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { PROJECT } from '../../support/project.ts';
import { compileSources } from './compiled-sources.ts';
import { writeDeclarations } from './declarations.ts';
import { writeLayerTypes } from './layer-types.ts';
import { swapIn } from './swap.ts';
import { TSC } from './tsc.ts';

/** Builds beside `dist/`, so that `dist/` stays whole during a build, and if it fails. */
function build(): void {
  if (!existsSync(TSC)) {
    const advice = `run "npm ci --include=dev" in ${PROJECT}, or install a tarball from "npm pack"`;
    throw new Error(`TypeScript is not installed; ${advice}`);
  }
  const dist = mkdtempSync(join(PROJECT, '.build-'));
  process.once('exit', () => removeTree(dist));
  compileSources(dist);
  writeDeclarations(dist);
  writeLayerTypes(join(dist, 'types'));
  const command = join(dist, 'src', 'programs', 'multi-paxos.js');
  chmodSync(command, 0o755); // npm does this only when it links the command
  // Fail now if the command or the main entry point cannot be loaded.
  const args = ['--import', './src/library/exports/index.js', command, '-v'];
  execFileSync(process.execPath, args, { cwd: dist, stdio: 'pipe' });
  swapIn(dist, join(PROJECT, 'dist'));
}

/** Whether a package manager only installs this checkout's dependencies, and delivers nothing. */
function isLocalInstall(): boolean {
  const { npm_command = '', npm_config_global, npm_config_location, INIT_CWD } = process.env;
  const target = realpathSync(process.env['npm_config_local_prefix'] ?? INIT_CWD ?? PROJECT);
  const isGlobal = npm_config_global === 'true' || npm_config_location === 'global';
  return target === PROJECT && !isGlobal && !/^(?:pack|publish|link|run)/.test(npm_command);
}

try {
  build();
} catch (error) {
  const message = `the package cannot be built: ${describeError(error)}`;
  if (!isLocalInstall()) {
    console.error(`error: ${message}`);
    process.exit(1);
  }
  console.warn(`note: ${message}. The programs of this checkout do not need it.`);
}
