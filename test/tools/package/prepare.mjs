/** Runs `build.ts`. This file is JavaScript, so that it can say if tsx is not installed. */
const tsx = await import('tsx/esm/api').catch(() => {
  const advice = 'run "npm ci" in a checkout, and then install that directory';
  console.error(`error: the package cannot be built without its dependencies; ${advice}`);
  process.exit(1);
});
tsx.register();
await import('./build.ts');
