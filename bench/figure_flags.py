"""The flags of the benchmarks that measure some or all of their figures."""
import argparse
from collections.abc import Collection


def make_parser(description: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("figures", nargs="*", metavar="FIGURE", help="(all)")
    parser.add_argument("--seconds", type=float, default=2, help="of each load (2)")
    parser.add_argument("--data", metavar="FOLDER", help="on the disk that is to be measured")
    return parser


def parse(parser: argparse.ArgumentParser, known: Collection[str]) -> argparse.Namespace:
    """`figures` of the result names each chosen figure once."""
    args = parser.parse_args()
    if unknown := set(args.figures) - set(known):
        parser.error(f"unknown figures: {', '.join(sorted(unknown))}")
    args.figures = list(dict.fromkeys(args.figures or known))
    return args
