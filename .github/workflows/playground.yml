name: Playground

# Publishes the playground once Settings > Pages > Source is "GitHub Actions".
on:
  push:
    branches: [main, master]
  workflow_dispatch:

permissions:
  contents: read
  pages: write
  id-token: write

concurrency:
  group: pages

jobs:
  publish:
    if: github.event.repository.has_pages || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    environment:
      name: github-pages
      url: ${{ steps.page.outputs.page_url }}
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - uses: actions/configure-pages@v6
        id: pages
      - run: npm ci
      - run: mkdir site && cp src/learn/playground/playground-light.png site/playground.png
      - run: npm run play -- --output site/index.html --picture "$SITE/playground.png" --book "$BOOK"
        env:
          SITE: ${{ steps.pages.outputs.base_url }}
          BOOK: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.sha }}
      - uses: actions/upload-pages-artifact@v5
        with:
          path: site
      - id: page
        uses: actions/deploy-pages@v5
