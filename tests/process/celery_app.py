"""jobs.py for Celery. It is given the address of a node, and no other setting."""

from celery import Celery

import jobs

app = Celery()
square = app.task(jobs.square)
