"""The rules, scrape settings and dashboards that both charts get."""
