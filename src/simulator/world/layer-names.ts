/** Finds the layers of a replica that may have caused a fault. */

/** Returns the names of the layers whose prototypes match. Also tests the replica's own fields. */
export function namesOfLayers(replica: object, matches: (layer: object) => boolean): string[] {
  const names: string[] = [];
  for (let layer = replica; 'start' in Object.getPrototypeOf(layer); ) {
    // A field belongs to the replica itself, whichever layer declares it.
    if (matches(layer)) names.push((layer !== replica && layer.constructor.name) || 'a layer');
    layer = Object.getPrototypeOf(layer);
  }
  return names;
}
