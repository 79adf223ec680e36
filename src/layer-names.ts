/**
 * Returns the names of a replica's classes above `Root`, the outermost first. Leaves out a *part*:
 * a mixin that a layer composes into itself, and that has the static field `isPart`.
 */
export function layersOf(replica: object, Root: object): string[] {
  const names: string[] = [];
  for (let layer = replica.constructor; layer !== Root; layer = Object.getPrototypeOf(layer)) {
    if (!Object.hasOwn(layer, 'isPart')) names.push(layer.name);
  }
  return names;
}
