name: Book and playground

# Publishes the book and the playground once Settings > Pages > Source is "GitHub Actions".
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
      - run: npm run book -- --output site --picture "$SITE/playground.png" --repository "$REPOSITORY"
        env:
          SITE: ${{ steps.pages.outputs.base_url }}
          REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
      - run: cp src/docs/pictures/playground-light.png site/playground.png
      - uses: actions/upload-pages-artifact@v5
        with:
          path: site
      - id: page
        uses: actions/deploy-pages@v5
